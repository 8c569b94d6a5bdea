#pragma once
// Asks the leader what sessions of restricted machines may do with blocks, and caches the answers
// (A15).
//
// Thread: the loop's. Owner: Server; outlives the calls that wait here.
// Invariants:
//   1. An answer counts for kBlockRightMs from when the question was sent.
//   2. No call is refused from the cache. A refusal needs a question that was sent after the call
//      came.
//   3. A session has one question in flight. Calls that come meanwhile share the next.

#include "common/async/background_tasks.h"
#include "common/async/task.h"
#include "common/base/env.h"
#include "common/base/identity.h"
#include "common/base/outcome.h"

#include <rpc-schema/cluster.capnp.h>

#include <deque>
#include <map>
#include <vector>

namespace dfs {

inline constexpr uint64_t kBlockRightMs = 2'000;
inline constexpr size_t kBlocksPerQuestionMax = 1024;

class BlockRights final {
 public:
  struct Asker {
    MachineId machine;
    SessionId session;
    auto operator<=>(const Asker&) const = default;  // NOLINT(modernize-use-nullptr)
  };
  struct Need {
    BlockId block;
    uint64_t readBytes = 0;  // Counted from the start of the block.
    bool writes = false;
  };
  using Registry = kj::Function<kj::Maybe<schema::Registry::Client>()>;

  BlockRights(Env& env, Registry registry) : env_(env), registry_(kj::mv(registry)) {}
  KJ_DISALLOW_COPY(BlockRights);

  kj::Promise<Errno> require(Asker asker, std::vector<Need> needs);
  // Errors: ACCESS if one of the needs is not met; NOT_LIVE if that machine has no such session;
  // AGAIN if no leader answers, or too many calls of that machine wait; INVAL if there are no
  // needs, or more than kBlocksPerQuestionMax.

 private:
  struct Right {
    uint32_t readableBytes = 0;
    bool writable = false;
    uint64_t untilMs = 0;

    bool meets(const Need& need) const {
      return need.readBytes <= readableBytes && (writable || !need.writes);
    }
  };
  struct Waiter {
    std::vector<Need> needs;
    kj::Own<kj::PromiseFulfiller<Errno>> done;
  };
  using Rights = std::map<BlockId, Right>;

  bool isCached(const Asker& asker, const std::vector<Need>& needs);
  void remember(const Asker& asker, const Rights& rights);
  Task<void> serve(Asker asker);
  Task<Outcome<Rights>> ask(Asker asker, Rights rights);

  Env& env_;
  Registry registry_;
  std::map<std::pair<Asker, BlockId>, Right> cache_;
  std::map<Asker, std::deque<Waiter>> queues_;  // Only for the askers with a question in flight.
  std::map<MachineId, size_t> waiting_;
  BackgroundTasks tasks_{"asking for the rights of a restricted client failed"};
};

}  // namespace dfs
