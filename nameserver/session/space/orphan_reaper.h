#pragma once
// Frees unlinked inodes, or hands them to the history (P1), once no client uses them (G4). Cluster
// then deletes the blocks.
//
// Thread: the loop's. Owner: Sessions, for one term; it outlives run().
// Invariants:
//   1. Every live session that can see an inode is asked first. No answer keeps the inode.
//   2. A marked keeper (J7) stays until a backup has begun after its last use, and is stored.

#include "nameserver/session/base/orphan_pins.h"
#include "nameserver/session/leases/lease_service.h"

namespace dfs {

class OrphanReaper final : private SessionObserver {
 public:
  OrphanReaper(Env& env, Queries& queries, Replicator& replicator, Placement& cluster,
               Stamper& stamper, SessionTable& sessions, GracePeriod& grace, OrphanPins& pins,
               LeaseService& leases);
  KJ_DISALLOW_COPY(OrphanReaper);

  Task<void> run();          // for ever, from the end of the grace period
  uint64_t bytesExpected();  // an upper bound of what the next round reaps
  uint64_t reapedCount() const { return reapedCount_; }

  bool awaitsBackup() const;
  void backedUp(uint64_t index) { backedUpIndex_ = index; }  // of the log, when that backup began

 private:
  using Inodes = std::vector<InodeId>;
  struct WriteBack {
    bool done = false;
    kj::Promise<void> wait = nullptr;
  };

  void sessionFenced(SessionId id, bool) override { retryAtMs_.erase(id); }
  Task<bool> reapSome();  // true: there may be more at once
  Inodes candidatesAmong(Inodes orphans);
  bool isWrittenBack(InodeId ino, uint64_t bytesFree);
  bool isMarkedKeeper(InodeId ino);
  bool isHeldForBackup(InodeId ino) const;
  // Arguments outlive these tasks. They add to `used`.
  // False: a session did not answer, or reattached meanwhile.
  Task<bool> askAll(const Inodes& inos, std::set<InodeId>& used);
  Task<bool> askEach(const std::map<SessionId, Inodes>& questions, std::set<InodeId>& used);
  Task<bool> ask(SessionId id, const Inodes& inos, std::set<InodeId>& used);
  Task<bool> commit(const Inodes& inos);  // false: try again later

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
  bool stalled_ = false;  // a session did not answer in the last round
  uint64_t reapedCount_ = 0;
  std::map<SessionId, uint64_t> retryAtMs_;  // of sessions that did not answer
  std::map<InodeId, WriteBack> writeBacks_;
  std::map<InodeId, uint64_t> abandonedKeepers_;  // the log index at which each was found unused
  uint64_t backedUpIndex_ = 0;
};

}  // namespace dfs
