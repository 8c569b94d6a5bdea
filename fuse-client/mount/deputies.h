#pragma once
// The socket at which ordinary users ask root's mount for a *deputy*: a helper process that runs
// their `dfs` command (tools/files/deputy.h).
//
// Thread: one of its own, so that no user holds up the loop. Owner: the Mount.
// Invariants:
//   1. Nothing that a user sends is read in this process.
//   2. The number of helper processes is bounded, and most slots are reserved for users who have
//      none.
//   3. The helper processes end with this process, which does not wait for them.

#include "common/host/mount_note.h"
#include "fuse-client/process/succession.h"

#include <kj/io.h>
#include <kj/thread.h>
#include <sys/types.h>

#include <istream>
#include <map>

namespace dfs {

std::string accountOf(uid_t uid, std::istream& subordinateIds);
// Returns the account that is charged for the uid's helper processes: the owner of its range in
// subuid(5), or else the uid itself.

class Deputies {
 public:
  Deputies(uint64_t device, uint64_t rootInode);
  // Throws if it cannot listen.
  // REQUIRES: the mount's note has been written. The socket is removed together with that note.
  Deputies(uint64_t device, uint64_t rootInode, schema::MountState::Reader saved);
  ~Deputies() noexcept(false) { stop(); }

  // New users wait until start(), and again after stop().
  void start();
  void stop();
  void save(OutgoingState& to) const;  // REQUIRES: it is stopped.

 private:
  void serve();
  void admitWaiting();
  void admit(int connection);

  const std::string device_, rootInode_;
  kj::AutoCloseFd listener_;
  kj::AutoCloseFd stopping_;              // An eventfd.
  std::map<pid_t, std::string> running_;  // The helper processes and their accounts.
  kj::Own<kj::Thread> thread_;
};

}  // namespace dfs
