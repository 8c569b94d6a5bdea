#pragma once
// Who holds which file exclusively, who waits for it, and how far each recall is.
//
// Thread: the loop's. Owner: LeaseService; outlives every Hold.
// Invariants:
//   1. One session at most holds an inode, and no grant is made while another session's request uses
//      the inode (G2): a Hold of kind USE lasts from the end of the recalls until the request is
//      answered, or its command applied.
//   2. Requests for an inode go on in order of arrival; those of its holder never wait (Y4, O1).
//   3. Only inodes with a holder, a Hold or somebody who waits are kept here, and for a while those that one had to give to another.
//   4. A recall goes out after the grant was acknowledged (G5), or a period after it was not.

#include "common/base/env.h"
#include "common/base/ids.h"
#include "common/base/limits.h"
#include "nameserver/session/leases/contention.h"

#include <kj/async.h>
#include <kj/memory.h>

#include <list>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace dfs {

class RecallSender {
 public:
  virtual void sendRecall(SessionId session, InodeId ino, uint64_t sequence) = 0;
  // Answers come back as recallAnswered(); no answer if the session is not connected.
  virtual void nowHolds(SessionId session, InodeId ino) {}
  virtual void leaseEnded(InodeId ino) {}  // while the table still lists it
  virtual void suspensionChanged(InodeId ino, SessionId session, bool begins) {}
};

class LeaseTable {
 public:
  enum class Kind { USE, GRANT };

  class Hold {
    // A place at an inode. USE: nobody else is granted it. GRANT: the only one who may be.
   public:
    Hold(LeaseTable& table, InodeId ino, SessionId session, Kind kind)
        : table_(table), ino_(ino), session_(session), kind_(kind) {}
    ~Hold() noexcept(false) { table_.drop(ino_, session_, kind_); }
    KJ_DISALLOW_COPY(Hold);
    InodeId ino() const { return ino_; }

   private:
    LeaseTable& table_;
    const InodeId ino_;
    const SessionId session_;
    const Kind kind_;
  };

  struct RecallStatus {
    InodeId ino;
    SessionId holder;
    uint64_t sequence;
    uint64_t sinceMs;  // when somebody began to wait
    uint64_t lastSignMs;
    bool sent;
    std::string waitsFor;
    size_t waiters;
    ChainId waitsForChain = {};
  };

  LeaseTable(Env& env, RecallSender& sender, uint64_t firstSequence);
  KJ_DISALLOW_COPY(LeaseTable);

  kj::Promise<kj::Own<Hold>> use(InodeId ino, SessionId session);
  // Resolves when no other session holds the inode; recalls it. Dropping the promise gives the place
  // in the queue up.
  kj::Promise<kj::Own<Hold>> useEvenIfStuck(InodeId ino, SessionId session);
  // The same, and the holder may suspend the writes that it cannot sync (G17).
  kj::Promise<kj::Own<Hold>> toGrant(InodeId ino, SessionId session);
  // The same, and no other session uses it. While the Hold lives grant() succeeds.

  uint64_t grant(InodeId ino, SessionId session);
  // The sequence; that of the grant that stands, if there is one. REQUIRES a GRANT Hold or mayGrant().
  uint64_t reserve(uint32_t count);
  // The first of so many sequences for take().
  bool take(InodeId ino, SessionId session, uint64_t sequence);
  // A grant of which its holder knows already. False: somebody has or wants the inode.
  uint64_t offer(InodeId ino, SessionId session);
  // A grant that nobody waits for, also while the session itself is at work there; its holder answers a recall that comes before he has heard of it. 0: somebody has or wants the inode,
  // or it is contended.
  bool isHeld(InodeId ino, SessionId session, uint64_t sequence) {
    return heldExactly(ino, session, sequence) != nullptr;
  }
  bool mayGrant(InodeId ino, SessionId session);
  // At once and without a recall: nobody else holds, uses or waits for it. Not a grant that the session has already, as from an
  // offer: it would keep that in two places, and go on using it after one of them has released it.
  bool heldByOther(InodeId ino, SessionId session);
  // Or about to be.
  bool isWantedForGrant(InodeId ino);  // a request waits to be given it
  void noteWatchedChange(InodeId ino, SessionId session) { contention_.changed(ino, session); }
  void noteRemoval(SessionId session, bool wasHindered) {
    contention_.removed(session, wasHindered, now());
  }
  const Contention& contention() const { return contention_; }
  SessionId holder(InodeId ino);
  bool isOnlyOffered(InodeId ino);  // held by offer(), with no grant() since
  uint64_t sequence(InodeId ino);   // of the grant that stands; 0: none

  void acknowledged(InodeId ino, SessionId session, uint64_t sequence);
  void released(InodeId ino, SessionId session, uint64_t sequence, bool isSuspended = false);
  // Ignored unless it names the latest grant (G1).
  // isSuspended: other sessions go on waiting, until this one has it again or calls endReservation().
  void suspend(InodeId ino, SessionId session);
  // Notes that the session has writes to replay, or may soon have. If nobody holds the file, it is
  // reserved as by such a release. The call is ignored if another session holds the file.
  void reserveFor(InodeId ino, SessionId session);
  // Reserves the file for the successor of a crashed process (U8), now or when its lease ends.
  SessionId holderOrReserver(InodeId ino);
  void endReservation(InodeId ino, SessionId session);
  bool isReserved(InodeId ino, SessionId session);
  std::set<SessionId> blockingReservers();  // those for whose reserved files a request waits
  bool maySuspend(InodeId ino, SessionId session) const;  // it holds what useEvenIfStuck() wants
  const std::map<InodeId, SessionId>& suspended() const { return suspended_; }
  // The files in which a live session may have writes to replay. Each is held by that session or
  // reserved for it, and stays listed until an ordinary release.
  bool isSuspended(InodeId ino, SessionId session) const;
  void sign(InodeId ino, SessionId session, uint64_t sequence, std::string waitsFor,
            ChainId chain = {});
  void recallAnswered(InodeId ino, SessionId session, uint64_t sequence);
  bool claim(InodeId ino, SessionId session, uint64_t sequence, bool mayTake);
  // False: it is another's, or another grant's; the session is to be told by a recall. mayTake: what
  // nobody holds may be taken (the grace period), and of two claims the later grant wins: the release of the earlier one went unanswered.
  void presume(InodeId ino, SessionId session);
  // It may hold the inode under an earlier leader's grant, until its claims tell (S9). No recall is sent before.
  void detached(SessionId session);
  // Its connection has gone: what it was sent may never have arrived.
  void attachedAgain(SessionId session);
  // After its claims: they count as acknowledged, recalls go out again.
  void endSession(SessionId session);
  // All it holds is free.

  void tick();
  // Sends the recalls whose acknowledgement never came.
  std::vector<RecallStatus> recalls();
  std::vector<InodeId> heldBy(SessionId session);
  std::vector<InodeId> allHeld(InodeId above, size_t inosMax);
  size_t heldCount(SessionId session) const;
  size_t size() const { return entries_.size(); }

 private:
  struct Waiter {
    Waiter(LeaseTable& waiterTable, InodeId waiterIno, SessionId waiterSession, Kind waiterKind,
           kj::PromiseFulfiller<kj::Own<Hold>>& waiterDone);
    ~Waiter() noexcept(false);
    KJ_DISALLOW_COPY(Waiter);

    LeaseTable& table;
    const InodeId ino;
    const SessionId session;
    const Kind kind;
    kj::PromiseFulfiller<kj::Own<Hold>>& done;
    bool queued = true;
    bool evenIfStuck = false;
  };
  class WaiterAdapter;
  struct Recall {
    uint64_t sinceMs = 0;  // 0: nobody waits for the holder
    uint64_t sentMs = 0;   // 0: not yet
    uint64_t lastSignMs = 0;
    std::string waitsFor;
    ChainId waitsForChain = {};
  };
  struct Entry {
    SessionId holder;
    uint64_t sequence = 0;
    bool acknowledged = false;
    bool isOffer = false;
    Recall recall;
    uint32_t uses = 0;
    SessionId user;  // whose all these are; 0: of several
    SessionId granting;
    SessionId reservedFor;  // its last holder, who has writes to replay (G17)
    std::list<Waiter*> waiters;
  };
  using Entries = std::map<InodeId, Entry>;

  kj::Promise<kj::Own<Hold>> enqueue(InodeId ino, SessionId session, Kind kind,
                                     bool evenIfStuck = false);
  static void addUse(Entry& entry, SessionId session);
  static bool blocked(const Entry& entry, SessionId session, Kind kind, bool evenIfStuck = false);
  void pump(InodeId ino);
  void admit(Entry& entry, Waiter& waiter);
  void drop(InodeId ino, SessionId session, Kind kind);
  void setHolder(InodeId ino, Entry& entry, SessionId session, uint64_t sequence);
  void clearHolder(InodeId ino, Entry& entry);
  void endSuspension(InodeId ino);
  void passToHeir(InodeId ino);  // REQUIRES: nobody holds it.
  void wantRecall(InodeId ino, Entry& entry);
  void sendRecall(InodeId ino, Entry& entry);
  Entry* find(InodeId ino);
  Entry* heldExactly(InodeId ino, SessionId session, uint64_t sequence);
  uint64_t now() { return env_.clock.bootMs(); }

  Env& env_;
  RecallSender& sender_;
  uint64_t nextSequence_;
  Entries entries_;
  std::map<SessionId, std::set<InodeId>> held_;
  std::set<InodeId> recalled_;  // those somebody waits for
  std::multiset<InodeId> wantedEvenIfStuck_;
  std::map<InodeId, SessionId> suspended_;
  std::map<InodeId, SessionId> heirs_;  // These files are reserved for them when their leases end.
  Contention contention_;
};

}  // namespace dfs
