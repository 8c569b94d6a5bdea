#pragma once
// Times of access: which reads are told to the name server, and when.
//
// Thread: the loop's. Owner: the Client.
// Invariants:
//   1. A reader waits for nothing here, and no access is told that the rule does not ask for.
//   2. They are told together, one command at a time: half a second after the first, or a tenth after a stat has shown one without a
//      lease. More than kAccessesWaitingMax are not told: their next read is due again.
//   3. A pending time is shown where the name server would apply it: unless the inode has changed since the read (M11). Changes under a
//      lease that was held from before them do not count, and the time is sent before the release.
//   4. Whoever changes an inode here after its time was shown waits until that has been sent (known()).

#include "common/async/background_tasks.h"
#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/env.h"
#include "common/base/ids.h"
#include "fuse-client/vfs/vfs.h"

#include <kj/async.h>

#include <deque>
#include <map>
#include <set>
#include <vector>

namespace dfs {

class Accesses {
 public:
  struct Access {
    InodeId ino;
    Time at;
    bool isLeased = false;  // only this mount has changed it since
  };
  class Listener {
   public:
    virtual kj::Promise<void> accessesDue(std::vector<Access> all) = 0;
    // Sends at most kAccessesPerCommandMax to the name server, and handles its own errors.
    virtual bool isExclusive(InodeId ino) = 0;  // this mount has a lease that is not recalled
  };

  class Carried {
    // A pending time that a file's commit takes along. Without committed() it is sent later.
   public:
    Carried(Accesses& owner, InodeId ino);  // REQUIRES: mayCarry()
    ~Carried() noexcept(false);
    KJ_DISALLOW_COPY(Carried);

    Time at() const { return at_; }
    void committed() { isCommitted_ = true; }

   private:
    Accesses& owner_;
    const InodeId ino_;
    const Time at_;
    bool isCommitted_ = false;
  };

  Accesses(Clock& clock, AccessTimes rule, bool ofDirectories);
  void setListener(Listener& listener) { listener_ = listener; }  // before the first access

  void disable() { rule_ = AccessTimes::NEVER; }
  void seen(Attr attr);
  // What the kernel is told: whether the next access is due, as relatime decides it (mount(8)).
  void forget(InodeId ino);
  bool due(InodeId ino) const { return due_.count(ino) != 0; }
  void accessed(InodeId ino);
  void addPending(Attr& attr);
  // Also after the commit: attributes from before it may still be on their way.
  void show(Attr& attr);            // the same for a stat
  bool isShown(InodeId ino) const;  // it is pending, and was shown without a lease
  void leaseGranted(InodeId ino, Time ctime);
  void leasesLost();
  void willBeSet(InodeId ino);                 // by a program, after known()
  bool pending(kj::Maybe<InodeId> ino) const;  // null: any
  bool mayCarry(InodeId ino) const;            // it is pending under a lease, and not being sent
  kj::Promise<void> known(InodeId ino);
  kj::Promise<void> allKnown();

 private:
  struct Read {
    Time at;
    Time ctime;  // of the attributes that it was last added to while pending
    bool isLeased = false;
    bool isShown = false;
    bool isForgotten = false;  // by the kernel
  };

  void enqueue(InodeId ino);
  void dropIfForgotten(InodeId ino);
  Task<void> tellAll();
  Task<void> gather();
  void finishTelling();
  Task<void> tellSome();
  Task<void> awaitKnown(kj::Maybe<InodeId> ino);

  Clock& clock_;
  AccessTimes rule_;
  const bool ofDirectories_;
  kj::Maybe<Listener&> listener_;
  std::map<InodeId, Time> due_;  // with the last change that was seen
  std::map<InodeId, Read>
      reads_;  // the last of each inode, while that is pending or the kernel knows it
  std::set<InodeId> untold_;
  std::deque<InodeId> order_;  // of these, as they came
  std::set<InodeId> telling_, carried_;
  bool anyShown_ = false;  // of untold_
  uint64_t rounds_ = 0;
  bool running_ = false;
  uint32_t asked_ = 0;  // who waits
  Signal wanted_;
  Signal told_;
  BackgroundTasks tasks_{"an access time could not be updated"};
};

}  // namespace dfs
