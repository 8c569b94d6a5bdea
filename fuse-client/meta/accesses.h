#pragma once
// Times of access: which reads are told to the name server, and when.
//
// Thread: the loop's. Owner: the Client.
// Invariants:
//   1. A reader waits for nothing here, and no access is told that the rule does not ask for.
//   2. They are told together, kTogetherMs after the first, one command at a time. More than kAccessesWaitingMax are not told: their
//      next read is due again.
//   3. No mount can see an older time than this one has shown. Under a lease a pending one is shown (addPending()), and sent before the
//      release. Otherwise a stat waits until it has been sent (known()), as does whoever sets attributes.

#include "common/async/background_tasks.h"
#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/env.h"
#include "common/base/ids.h"
#include "fuse-client/vfs/vfs.h"

#include <kj/async.h>

#include <deque>
#include <map>
#include <vector>

namespace dfs {

class Accesses {
 public:
  struct Access {
    InodeId ino;
    Time at;
  };
  class Listener {
   public:
    virtual kj::Promise<void> accessesDue(std::vector<Access> all) = 0;
    // Sends at most kAccessesPerCommandMax to the name server, and handles its own errors.
  };

  Accesses(Clock& clock, AccessTimes rule, bool ofDirectories);
  void setListener(Listener& listener) { listener_ = listener; }  // before the first access

  void disable() { rule_ = AccessTimes::NEVER; }
  void seen(Attr attr);
  // What the kernel is told: whether the next access is due, as relatime decides it (mount(8)).
  void forget(InodeId ino) { due_.erase(ino); }
  bool due(InodeId ino) const { return due_.count(ino) != 0; }
  void accessed(InodeId ino);
  void addPending(Attr& attr) const;
  bool pending(kj::Maybe<InodeId> ino) const;  // null: any
  kj::Promise<void> known(InodeId ino);
  kj::Promise<void> allKnown();

 private:
  Task<void> tellAll();
  Task<void> tellSome();
  Task<void> awaitKnown(kj::Maybe<InodeId> ino);

  Clock& clock_;
  AccessTimes rule_;
  const bool ofDirectories_;
  kj::Maybe<Listener&> listener_;
  std::map<InodeId, Time> due_;  // with the last change that was seen
  std::map<InodeId, Time> untold_;
  std::deque<InodeId> order_;  // of these, as they came
  std::map<InodeId, Time> telling_;
  uint64_t rounds_ = 0;
  bool running_ = false;
  uint32_t asked_ = 0;  // who waits
  Signal wanted_;
  Signal told_;
  BackgroundTasks tasks_{"an access time could not be updated"};
};

}  // namespace dfs
