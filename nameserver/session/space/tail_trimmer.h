#pragma once
// Frees the tails of blocks: the stored bytes past the end of every reference (R7).
//
// It learns of them from the writes to the metadata, and by comparing each chain with its head.
// Nothing is persisted, so a new leader starts with that comparison. HoleAudit sees its answers too.
//
// Thread: the loop's. Owner: Sessions, for one term; what it is given outlives it.
// Invariant: a trim names a version of the block that was read before a moment at which nobody held
// the file's lease and no reference was longer. The head refuses it after any later write.

#include "nameserver/cluster/store_blocks.h"
#include "nameserver/meta/keys.h"
#include "nameserver/session/base/session_table.h"
#include "nameserver/session/leases/lease_table.h"
#include "nameserver/session/space/hole_audit.h"

namespace dfs {

class TailTrimmer final : private SessionObserver {
 public:
  TailTrimmer(Env& env, Queries& queries, Replicator& replicator, Cluster& cluster,
              SessionTable& sessions, LeaseTable& leases, HoleAudit& holes)
      : env_(env),
        queries_(queries),
        replicator_(replicator),
        cluster_(cluster),
        sessions_(sessions),
        leases_(leases),
        holes_(holes) {
    sessions.observe(*this);
  }
  KJ_DISALLOW_COPY(TailTrimmer);

  void beforeWrite(meta::Table table, Bytes key, const kj::Maybe<Bytes>& next);
  void discard(BlockId block) { add(block, kBlockBytes, true); }
  // Its tail goes even if it dates from before a restore of the metadata (N6).
  uint64_t bytesExpected();      // an upper bound of what truncations are about to free

  // Each does one bounded step; true: there is more. REQUIRES: the holders of leases are known (S5).
  Task<bool> scanSome();
  Task<bool> trimSome();

 private:
  struct Tail {
    uint32_t formerLength = 0;
    bool truncated = false;  // otherwise a holder may be about to commit it
    uint64_t sinceMs = 0;
    uint64_t retryMs = 0;
    uint32_t bytes = 0;  // as last computed
  };
  struct Scan {
    BlockId above;  // zero: none is under way
    uint64_t epoch = 0, rescans = 0, beganMs = 0;
  };

  void sessionFenced(SessionId id, bool clean) override;
  void rescan() { ++rescans_; }  // tails may exist that no write to the metadata has shown
  void add(BlockId block, uint32_t formerLength, bool truncated);
  bool isShortOfSpace();
  Task<bool> scanPage(ChainId chain);  // false: its head did not answer
  bool mayRecall(InodeId ino);
  Task<void> untilSilent(InodeId ino);
  Task<void> recallAndTrim(BlockId block, InodeId ino);
  Task<void> trimOrPostpone(BlockId block);
  Task<Errno> trim(BlockId block);
  uint64_t now() { return env_.clock.bootMs(); }
  kj::Promise<void> pause(uint64_t ms);

  Env& env_;
  Queries& queries_;
  Replicator& replicator_;
  Cluster& cluster_;
  SessionTable& sessions_;
  LeaseTable& leases_;
  HoleAudit& holes_;

  std::map<BlockId, Tail> tails_;  // bounded; the scan finds what does not fit
  BlockId trimCursor_;
  uint64_t trimmedBytes_ = 0, reportedMs_ = 0;  // heartbeats have shown them by then
  std::map<ChainId, Scan> scans_;
  uint64_t rescans_ = 0;
  uint32_t scannedFormat_ = 0;
  std::set<BlockId> recalling_;
  std::map<BlockId, kj::Promise<void>> recalls_;  // also finished ones, until the next step
};

}  // namespace dfs
