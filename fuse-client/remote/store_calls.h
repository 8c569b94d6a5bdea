#pragma once
// What all calls to the stores share: connections, the request header, and counters.
//
// Thread: the loop's. Owner: StorageClient; the constructor's arguments outlive it.

#include "fuse-client/remote/session.h"
#include "fuse-client/remote/store_doors.h"

namespace dfs {

inline constexpr uint32_t kControlBytesMax = 64u << 10;
// Larger transfers use the bulk connection.

struct StoreCounts {
  uint64_t calls = 0;  // Calls of all kinds, including retries.
  uint64_t bytesRead = 0;
  uint64_t bytesWritten = 0;
};

class StoreCalls {
 public:
  StoreCalls(Env& env, Session& session) : env_(env), session_(session), doors_(env, session) {}
  KJ_DISALLOW_COPY(StoreCalls);

  StoreDoors& doors() { return doors_; }
  StoreCounts& counts() { return counts_; }
  const StoreCounts& counts() const { return counts_; }
  void fillContext(schema::At::Builder at, uint64_t epoch);
  Task<void> recover(Errno err, uint64_t viewSeen);
  // After WRONG_EPOCH or NOT_LIVE, waits until there is a reason to try again.

  template <typename T> kj::Promise<T> failOnSilence(NodeId node, bool bulk) {
    // Never resolves, but fails when StoreDoors::watchSilence() does. Join it with a call to the
    // store.
    kj::Promise<void> silence = doors_.watchSilence(node, bulk);
    return silence.then([]() -> kj::Promise<T> { return kj::NEVER_DONE; });
  }

 private:
  Env& env_;
  Session& session_;
  StoreDoors doors_;
  StoreCounts counts_;
};

}  // namespace dfs
