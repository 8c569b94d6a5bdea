#pragma once
// Keeps in the log which sessions may hold which leases and locks (S9), so that the next leader can serve everything else at once.
//
// Thread: the loop's. Owner: Sessions, for one term. It is active from the second member of a group until the next leap.
// Invariants:
//   1. The store lists at least the holders that have been told; committed() says when a session may be.
//   2. A record stays for some seconds after its lease or lock has gone, so taking it again costs nothing.
//   3. Changes are proposed in their order, one command at a time. For an inode that is not kept here none is under way.
//   4. A lease's record is marked before its holder may write, and its removal then carries the file's data version (V13).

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
    // Knows who holds leases, or locks, at this moment.
   public:
    virtual bool holds(const Holder& holder) = 0;
    virtual void listHolders(std::vector<Holder>& all) = 0;  // appends
  };

  Holders(Env& env, Queries& queries, Replicator& replicator, Stamper& stamper,
          SessionTable& sessions);
  KJ_DISALLOW_COPY(Holders);

  void addSource(Source& source) { sources_.push_back(&source); }  // it outlives run()
  std::vector<Holder> inherited();  // at the start of a term: what live sessions may hold
  Task<void> run();                 // for ever

  bool active() const { return active_; }
  void activateInGroup();  // if it has several members. REQUIRES: the grace period is over.

  void note(const Holder& holder);
  bool wouldLog(const Holder& holder) const;  // note() would propose an entry
  void noteCreated(InodeId ino);          // after a create that may have recorded its holder itself
  void noteWriter(const Holder& lease);   // as note(), and it may write
  bool mayHaveWriter(InodeId ino) const;  // since its data version was stored
  void removeWritersOf(SessionId fenced);  // now, since it will not take those leases again
  void setVersionSource(std::function<uint64_t(InodeId)> count) { versionOf_ = kj::mv(count); }
  void noteSuspension(InodeId ino, SessionId session, bool begins);
  // Logs that the session has writes to replay, or has none any more (G17). A single name server
  // logs this too. REQUIRES: the upgrade is finalized.
  bool pending(SessionId session) const { return awaited_.contains(session); }
  Task<void> committed(SessionId session);  // all that was noted of it so far

 private:
  using Key = std::pair<InodeId, SessionId>;  // of a lease: session 0
  struct Record {
    SessionId session;
    uint64_t heldMs = 0;
    bool leaving = false;  // its removal is queued or proposed
    bool writes = false;   // this holder or one that it has replaced may have written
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
  bool toComplete_ = false;  // the store does not say yet that its list is complete
  std::map<Key, Record> records_;
  std::deque<Change> changes_;  // not committed yet
  uint64_t committed_ = 0;      // changes so far
  std::map<SessionId, uint64_t>
      awaited_;  // the number of its last addition, until that is committed
  Signal queued_;
  Signal progressed_;
};

}  // namespace dfs
