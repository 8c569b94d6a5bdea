#pragma once
// Frees the tails of blocks: the stored bytes past the end of every reference (R7).
//
// It learns of them from the writes to the metadata, and from the block scan. Nothing is persisted.
//
// Thread: the loop's. Owner: Sessions, for one term; what it is given outlives it.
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
  // Its tail goes even if it dates from before a restore of the metadata (N6).
  uint64_t bytesExpected();      // an upper bound of what truncations are about to free

  void request(ScanRequests& requests) override;
  kj::Promise<void> visit(const ScanPage& page) override;
  Task<bool> trimSome();
  // One bounded step; true: there is more. REQUIRES: the holders of leases are known (S5).

 private:
  using Classes = std::vector<StorageClass>;
  struct Tail {
    uint32_t formerLength = 0;
    bool truncated = false;  // otherwise a holder may be about to commit it
    uint64_t sinceMs = 0;
    uint64_t retryMs = 0;
    uint32_t bytes = 0;  // as last computed
  };

  void sessionFenced(SessionId id, bool clean) override;
  void rescan() { wantsScan_ = true; }  // tails may exist that no write to the metadata has shown
  void add(BlockId block, uint32_t formerLength, bool truncated);
  Classes shortClasses();  // of space (J8)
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

  std::map<BlockId, Tail> tails_;  // bounded; the scan finds what does not fit
  BlockId trimCursor_;
  uint64_t trimmedBytes_ = 0, reportedMs_ = 0;  // heartbeats have shown them by then
  bool wantsScan_ = false;
  std::set<BlockId> recalling_;
  std::map<BlockId, kj::Promise<void>> recalls_;  // also finished ones, until the next step
};

}  // namespace dfs
