#pragma once
// A mount's statistics: its page /status, and what `dfs stats` and `dfs why` read. Counters run from its start.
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
  uint64_t fromMemory = 0;    // requests answered from the cache
  uint64_t listedAhead = 0;   // directories that were fetched before a program listed them
  uint64_t ahead = 0;         // changes acknowledged before the name server had them
  uint64_t contradicted = 0;  // those of them that it decided differently
  uint64_t mutationsInFlight = 0;
  std::string trouble;
};

struct ClientStorage {
  uint64_t calls = 0, bytesRead = 0, bytesWritten = 0;
};

struct ClientCache {
  // On the client's disk.
  uint64_t bytes = 0, bytesMax = 0;
  uint64_t hitBytes = 0, missBytes = 0;
  uint64_t queuedBytes = 0;   // of the misses: not written yet
  uint64_t skippedBytes =
      0;  // likewise: it was full, its disk fell behind, or no store validated it
  uint64_t evictedBytes = 0;
  std::string trouble;
};

struct Client {
  // The client library's part: Vfs::describe().
  ClientMetadata metadata;
  ClientStorage stores;
  std::optional<ClientCache> cache;
  std::string waitsFor;  // "chain 12"
  uint32_t waitsForChain = 0;
  uint64_t files = 0, dirtyFiles = 0, handles = 0;
  uint64_t recoveries = 0;         // from crashes; it also survives remounts
  std::vector<uint64_t> recalled;  // inodes
};

struct LockHolder {
  std::optional<uint32_t> uid;  // It is absent if the holder's mount has not named a user.
  uint32_t pid = 0;
  std::string host;
};

struct PendingRequest {
  std::string request;  // its kind
  int64_t thread = 0;
  uint64_t inode = 0, ms = 0;
  std::optional<LockHolder> lockHolder = {};  // only under kLockHoldersName, for the asker's own
  bool limited = false;                       // a load limit delays it
};

inline constexpr const char* kAllRequests = "all";

struct Mount {
  uint32_t schema = kSchema;
  std::map<std::string, uint64_t> requests;  // from the kernel: by kind, and kAllRequests
  Client client;
  std::vector<PendingRequest> waiting;  // oldest first, then the limited ones
};

std::string toJson(const Client& client);
std::string toJson(const Mount& mount);

}  // namespace dfs::status
