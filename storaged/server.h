#pragma once
// A storage daemon, put together. Only Env, so that it runs in the simulator.
//
// Thread: the loop's. Owner: main(), or a test. Dropping it is kill -9: nothing is flushed.

#include "common/base/env.h"
#include "common/base/storage_policy.h"
#include "storaged/block/block_store.h"

#include <kj/function.h>

#include <functional>
#include <string>
#include <vector>

namespace dfs {

struct ColdData;

struct StorageOptions {
  std::string name = "store1";
  std::string host;                     // failure domain
  std::vector<std::string> listen;      // "HOST:PORT", "unix:/path"
  std::vector<std::string> advertise;   // where others call it, best first; none: where it listens
  std::vector<std::string> nameserver;  // addresses, any of the group
  std::string http;                     // HOST:PORT to announce, or empty
  std::function<uint32_t()> sharers;    // how many stores lie on its disk; none: it alone
  uint64_t scrubSec = 14 * 86'400;      // within which every block is read again; 0: never
  uint32_t repairPercent =
      25;                 // of the time that copying and scrubbing get while clients are at work
  std::string zone = {};  // failure domain above the host
  uint64_t diskId = 0;    // diskIdOf(); 0: unknown
  std::function<std::vector<std::string>()> currentAddresses = {};  // of `advertise` (N11)
  std::function<uint64_t()> interfaceBytes = []() { return 0; };    // of this machine, so far (H4)
  bool localSocket = true;  // beside each TCP listener (A21)
  StorageClass storageClass = StorageClass::ANY;  // counts at the first registration only (J1)
  bool isClassDetected = false;                   // otherwise a view with another is logged
  std::optional<size_t> badBlocksMax = {};        // for tests: fewer than kBadBlocksMax
};

struct StoreSeam {
  // Where blocks and identity lie; a test may put something else here.
  kj::Function<kj::Promise<kj::Own<BlockStore>>(Env&)> open;
  kj::Function<kj::Promise<kj::Maybe<StoreIdentity>>(Env&)> readIdentity;
  kj::Function<kj::Promise<void>(Env&, StoreIdentity)> writeIdentity;
};
StoreSeam diskStore();

class StorageServer {
 public:
  StorageServer(Env& env, StorageOptions options, StoreSeam seam = diskStore());
  ~StorageServer() noexcept(false);
  KJ_DISALLOW_COPY(StorageServer);

  kj::Promise<void> start();
  // Opens the store, listens, and begins to register. Throws with a sentence. The identity is made
  // at the first start in an empty directory; the cluster is taken over at the first registration.
  bool ready();
  // Registered, with the right to serve, and no chain lacks a replica because this store waits or resyncs.
  std::string statusJson();
  std::string metrics();
  kj::Promise<void> failed();
  // Throws when this daemon can serve no more: the store is out of service (it goes on telling the
  // name server so until it is stopped), or it belongs to another cluster.
  kj::Promise<void> refused();
  // Throws when no name server can take it as it was started. REQUIRES: start() has resolved.
  kj::Promise<void> stop();
  // A clean end: no new work, what is there is on the disk.

  bool hasStore() const;  // false early in start()
  BlockStore& store();
  // REQUIRES: hasStore(). For tests and the simulator's checks.
  ColdData* cold();  // likewise; null while it starts or stops

 private:
  struct Impl;
  kj::Own<Impl> impl_;
};

}  // namespace dfs
