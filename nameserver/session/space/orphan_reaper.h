#pragma once
// Frees unlinked inodes, or hands them to the history (P1), once no client uses them (G4). Cluster
// then deletes the blocks.
//
// Thread: the loop's. Owner: Sessions, for one term; it outlives run().
// Invariants:
//   1. Every live session that can see an inode is asked first. If one does not answer, the inode
//      stays.
//   2. A marked keeper, the unnamed file that holds a relocated file's old blocks (J7), stays until
//      a metadata backup that began after its last use is stored.

#include "nameserver/session/base/orphan_pins.h"
#include "nameserver/session/leases/lease_service.h"

namespace dfs {

class OrphanReaper final : private SessionObserver {
 public:
  OrphanReaper(Env& env, Queries& queries, Replicator& replicator, Placement& cluster,
               Stamper& stamper, SessionTable& sessions, GracePeriod& grace, OrphanPins& pins,
               LeaseService& leases);
  KJ_DISALLOW_COPY(OrphanReaper);

  Task<void> run();          // Starts at the end of the grace period, and never returns.
  uint64_t bytesExpected();  // Returns an upper bound of what the next round reaps.
  uint64_t reapedCount() const { return reapedCount_; }

  bool awaitsBackup() const;
  void backedUp(uint64_t index) { backedUpIndex_ = index; }
  // `index` is the log index at which that backup began.

 private:
  using Inodes = std::vector<InodeId>;
  struct WriteBack {
    bool done = false;
    kj::Promise<void> wait = nullptr;
  };

  void sessionFenced(SessionId id, bool) override { retryAtMs_.erase(id); }
  Task<bool> reapSome();  // Returns true if there may be more to reap at once.
  Inodes candidatesAmong(Inodes orphans);
  bool isWrittenBack(InodeId ino, uint64_t bytesFree);
  bool isMarkedKeeper(InodeId ino);
  bool isHeldForBackup(InodeId ino) const;
  // These tasks add the inodes that sessions still use to `used`. They return false if a session
  // did not answer, or reattached meanwhile. The arguments outlive them.
  Task<bool> askAll(const Inodes& inos, std::set<InodeId>& used);
  Task<bool> askEach(const std::map<SessionId, Inodes>& questions, std::set<InodeId>& used);
  Task<bool> ask(SessionId id, const Inodes& inos, std::set<InodeId>& used);
  Task<bool> commit(const Inodes& inos);  // Returns false if it should be tried again later.

  Env& env_;
  Queries& queries_;
  Replicator& replicator_;
  Placement& cluster_;
  Stamper& stamper_;
  SessionTable& sessions_;
  GracePeriod& grace_;
  OrphanPins& pins_;
  LeaseService& leases_;
  InodeId cursor_;
  bool stalled_ = false;  // A session did not answer in the last round.
  uint64_t reapedCount_ = 0;
  std::map<SessionId, uint64_t> retryAtMs_;  // For the sessions that did not answer.
  std::map<InodeId, WriteBack> writeBacks_;
  std::map<InodeId, uint64_t> abandonedKeepers_;
  // The log index at which each keeper was found unused.
  uint64_t backedUpIndex_ = 0;
};

}  // namespace dfs
