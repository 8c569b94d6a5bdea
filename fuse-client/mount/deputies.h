#pragma once
// The socket at which ordinary users ask a mount of root's for a deputy (tools/files/deputy.h).
//
// Thread: one of its own, so that no user holds up the loop. Owner: the Mount.
// Invariants:
//   1. Nothing that a user sends is read in this process.
//   2. Deputies are bounded in number, and most slots are reserved for users who have none.
//   3. They end with this process, which does not wait for them.

#include "common/host/mount_note.h"
#include "fuse-client/process/succession.h"

#include <kj/io.h>
#include <kj/thread.h>
#include <sys/types.h>

#include <istream>
#include <map>

namespace dfs {

std::string accountOf(uid_t uid, std::istream& subordinateIds);
// Who is charged for that uid's deputies: the owner of its range in subuid(5), else the uid itself.

class Deputies {
 public:
  Deputies(uint64_t device, uint64_t rootInode);
  // Throws if it cannot listen. REQUIRES: the note is written; the socket is removed with it.
  Deputies(uint64_t device, uint64_t rootInode, schema::MountState::Reader saved);
  ~Deputies() noexcept(false) { stop(); }

  // New users wait until start(), and again after stop().
  void start();
  void stop();
  void save(OutgoingState& to) const;  // REQUIRES: it is stopped

 private:
  void serve();
  void admitWaiting();
  void admit(int connection);

  const std::string device_, rootInode_;
  kj::AutoCloseFd listener_;
  kj::AutoCloseFd stopping_;              // an eventfd
  std::map<pid_t, std::string> running_;  // with their accounts
  kj::Own<kj::Thread> thread_;
};

}  // namespace dfs
