#pragma once
// Records in the log which sessions may hold which leases and locks (S9), so that the next leader
// can serve everything else at once.
//
// Thread: the loop's. Owner: Sessions, for one term. It is active from the time that a group gets
// its second member until the next recovery generation (`leap`).
// Invariants:
//   1. The store lists at least the holders that have been told of their lease or lock. committed()
//      says when a session may be told.
//   2. A record stays for some seconds after its lease or lock has gone, so taking that again costs
//      nothing.
//   3. Changes are proposed in order, one command at a time. No change is under way for an inode
//      that has no record here.
//   4. A lease's record is marked before its holder may write, and the removal of a marked record
//      carries the file's data version (V13).

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "nameserver/meta/queries.h"
#include "nameserver/raft/replicator.h"
#include "nameserver/session/base/session_table.h"

#include <deque>
#include <functional>
#include <map>

namespace dfs {

class Holders {
 public:
  class Source {
    // Knows which sessions hold leases, or locks, at this moment.
   public:
    virtual bool holds(const Holder& holder) = 0;
    virtual void listHolders(std::vector<Holder>& all) = 0;  // Appends to `all`.
  };

  Holders(Env& env, Queries& queries, Replicator& replicator, Stamper& stamper,
          SessionTable& sessions);
  KJ_DISALLOW_COPY(Holders);

  void addSource(Source& source) { sources_.push_back(&source); }  // The source must outlive run().
  std::vector<Holder> inherited();
  // Returns what live sessions may hold. Call this at the start of a term.

  Task<void> run();  // Runs forever.

  bool active() const { return active_; }
  void activateInGroup();
  // Becomes active if the group has several members. REQUIRES: the grace period is over.

  void note(const Holder& holder);
  bool wouldLog(const Holder& holder) const;  // Returns whether note() would propose an entry.
  void noteCreated(InodeId ino);
  // Call this after a create command, which may have recorded its holder itself.

  void noteWriter(const Holder& lease);  // Like note(), and also records that the holder may write.
  bool mayHaveWriter(InodeId ino) const;
  // Returns whether the file may have been written since its data version was stored.

  void removeWritersOf(SessionId fenced);
  // Removes the session's marked records at once, since it will not take those leases again.

  void setVersionSource(std::function<uint64_t(InodeId)> count) { versionOf_ = kj::mv(count); }
  void noteSuspension(InodeId ino, SessionId session, bool begins);
  // Logs that the session has writes to replay if `begins` is true, and otherwise that it has none
  // left (G17). A single name server logs this too. REQUIRES: the upgrade is finalized.

  bool pending(SessionId session) const { return awaited_.contains(session); }
  Task<void> committed(SessionId session);
  // Resolves when everything that was noted for the session so far is committed.

 private:
  using Key = std::pair<InodeId, SessionId>;  // The key of a lease has session 0.
  struct Record {
    SessionId session;
    uint64_t heldMs = 0;
    bool leaving = false;  // The record's removal is queued or proposed.
    bool writes = false;   // This holder, or one that it has replaced, may have written.
  };
  struct Change {
    Holder holder;
    bool added;
  };

  static Key keyOf(const Holder& holder) {
    return {holder.ino, holder.lock ? holder.session : SessionId()};
  }
  bool holds(const Holder& holder);
  void enqueue(const Holder& holder, bool added);
  Task<void> sweepForever();
  Task<void> proposeForever();
  CommandMessage commandOf(size_t& count);
  void applied(size_t count);

  Env& env_;
  Queries& queries_;
  Replicator& replicator_;
  Stamper& stamper_;
  SessionTable& sessions_;
  std::vector<Source*> sources_;
  std::function<uint64_t(InodeId)> versionOf_ = [](InodeId) { return 0; };
  bool active_;
  bool toComplete_ = false;  // The store does not say yet that its list of holders is complete.
  std::map<Key, Record> records_;
  std::deque<Change> changes_;  // The changes that are not committed yet.
  uint64_t committed_ = 0;      // The number of changes committed so far.
  std::map<SessionId, uint64_t> awaited_;
  // The number of each session's last addition or change of a suspension, until that is committed.

  Signal queued_;
  Signal progressed_;
};

}  // namespace dfs
