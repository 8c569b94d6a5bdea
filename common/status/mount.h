#pragma once
// A mount's statistics: its page /status, and what `dfs stats` and `dfs why` read. The counters
// start when the mount starts.
//
// Thread: any; values only.

#include "common/status/document.h"

#include <map>
#include <vector>

namespace dfs::status {

struct ClientMetadata {
  std::string session;
  bool attached = true, leaseValid = false;
  uint64_t view = 0, calls = 0;
  uint64_t fromMemory = 0;    // Requests answered from the metadata cache.
  uint64_t listedAhead = 0;   // Directories that were fetched before a program listed them.
  uint64_t ahead = 0;         // Changes acknowledged before the name server had them.
  uint64_t contradicted = 0;  // Those changes that the name server then decided differently.
  uint64_t mutationsInFlight = 0;
  std::string trouble;
};

struct ClientStorage {
  uint64_t calls = 0, bytesRead = 0, bytesWritten = 0;
};

struct ClientCache {
  // The cache on the client's disk.
  uint64_t bytes = 0, bytesMax = 0;
  uint64_t hitBytes = 0, missBytes = 0;
  uint64_t queuedBytes = 0;  // Missed bytes that are not yet written to the cache.
  uint64_t skippedBytes = 0;
  // Missed bytes that were not cached, because the cache was full, its disk fell behind, or no
  // store validated them.

  uint64_t evictedBytes = 0;
  std::string trouble;
};

struct Client {
  // The client library's part of the statistics, from Vfs::describe().
  ClientMetadata metadata;
  ClientStorage stores;
  std::optional<ClientCache> cache;
  std::string waitsFor;  // "chain 12"
  uint32_t waitsForChain = 0;
  uint64_t files = 0, dirtyFiles = 0, handles = 0;
  uint64_t recoveries = 0;  // The number of crash recoveries. The count also survives remounts.
  std::vector<uint64_t> recalled;  // The inodes whose leases are being recalled.
};

struct LockHolder {
  std::optional<uint32_t> uid;  // It is absent if the holder's mount has not named a user.
  uint32_t pid = 0;
  std::string host;
};

struct PendingRequest {
  std::string request;  // The kind of request.
  int64_t thread = 0;
  uint64_t inode = 0, ms = 0;
  std::optional<LockHolder> lockHolder = {};
  // Is reported only through the attribute kLockHoldersName, and only for the asking user's own
  // requests.

  bool limited = false;  // A load limit delays the request.
};

inline constexpr const char* kAllRequests = "all";

struct Mount {
  uint32_t schema = kSchema;
  std::map<std::string, uint64_t> requests;
  // The number of requests from the kernel by kind, and their total under kAllRequests.

  Client client;
  std::vector<PendingRequest> waiting;
  // The oldest come first, and those that a load limit delays come last.
};

std::string toJson(const Client& client);
std::string toJson(const Mount& mount);

}  // namespace dfs::status
