#pragma once
// Frees the tails of blocks: the stored bytes past the end of every reference (R7).
//
// It learns of them from the writes to the metadata, and from the block scan. Nothing is persisted.
//
// Thread: the loop's. Owner: Sessions, for one term. The constructor's arguments outlive it.
// Invariant: only a version of a block that BlockGuard has returned is trimmed.

#include "nameserver/blocks/block_guard.h"
#include "nameserver/blocks/block_visitor.h"
#include "nameserver/meta/keys.h"
#include "nameserver/session/base/session_table.h"
#include "nameserver/session/leases/lease_table.h"

namespace dfs {

class TailTrimmer final : public BlockVisitor, private SessionObserver {
 public:
  TailTrimmer(Env& env, Queries& queries, Replicator& replicator, StoreAccess& cluster,
              Placement& placement, SessionTable& sessions, LeaseTable& leases)
      : env_(env),
        queries_(queries),
        cluster_(cluster),
        placement_(placement),
        sessions_(sessions),
        leases_(leases),
        guard_(env, queries, replicator, cluster,
               [&leases](InodeId file) { return bool(leases.holder(file)); }) {
    sessions.observe(*this);
  }
  KJ_DISALLOW_COPY(TailTrimmer);

  void beforeWrite(meta::Table table, Bytes key, const kj::Maybe<Bytes>& next);
  void discard(BlockId block) { add(block, kBlockBytes, true); }
  // Has the block's tail trimmed even if it dates from before a restore of the metadata (N6).
  uint64_t bytesExpected();  // Returns an upper bound of what truncations are about to free.

  void request(ScanRequests& requests) override;
  kj::Promise<void> visit(const ScanPage& page) override;
  Task<bool> trimSome();
  // Does one bounded step, and returns true if there is more to do.
  // REQUIRES: the holders of leases are known (S5).

 private:
  using Classes = std::vector<StorageClass>;
  struct Tail {
    uint32_t formerLength = 0;
    bool truncated = false;  // If false, a lease holder may be about to commit the tail.
    uint64_t sinceMs = 0;
    uint64_t retryMs = 0;
    uint32_t bytes = 0;  // as last computed
  };

  void sessionFenced(SessionId id, bool clean) override;
  void rescan() { wantsScan_ = true; }
  // Call this when tails may exist that no write to the metadata has shown.
  void add(BlockId block, uint32_t formerLength, bool truncated);
  Classes shortClasses();  // Returns the storage classes that are short of space (J8).
  bool liesOn(BlockId block, const Classes& classes);
  bool mayRecall(BlockId block, InodeId ino);
  Task<void> untilSilent(BlockId block, InodeId ino);
  Task<void> recallAndTrim(BlockId block, InodeId ino);
  Task<void> trimOrPostpone(BlockId block);
  Task<Errno> trim(BlockId block);
  uint64_t now() { return env_.clock.bootMs(); }
  kj::Promise<void> pause(uint64_t ms);

  Env& env_;
  Queries& queries_;
  StoreAccess& cluster_;
  Placement& placement_;
  SessionTable& sessions_;
  LeaseTable& leases_;
  BlockGuard guard_;

  std::map<BlockId, Tail> tails_;  // Bounded. The block scan finds what does not fit.
  BlockId trimCursor_;
  uint64_t trimmedBytes_ = 0, reportedMs_ = 0;
  // The bytes that were trimmed lately, and the time by which the stores' heartbeats will have
  // shown them as free.
  bool wantsScan_ = false;
  std::set<BlockId> recalling_;
  std::map<BlockId, kj::Promise<void>> recalls_;  // Finished recalls stay here until the next step.
};

}  // namespace dfs
