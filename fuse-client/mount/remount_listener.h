#pragma once
// Listens for `dfs remount` on a socket beside the mount's note (common/host/mount_note.h has the
// protocol). It serves root and the mount's owner, one request at a time.
//
// Thread: the loop's. Owner: Mount. Its destruction cancels a remount.

#include "common/async/task.h"

#include <kj/async-io.h>
#include <kj/async-unix.h>
#include <kj/function.h>

#include <string>

namespace dfs {

class RemountListener {
 public:
  using Remount = kj::Function<kj::Promise<void>(std::string program, int requester)>;
  // A successful remount never returns. So the promise ends only by throwing the reason why this
  // program keeps running.

  RemountListener(kj::AsyncIoContext& io, kj::AutoCloseFd socket, Remount remount);
  KJ_DISALLOW_COPY(RemountListener);

  int socket() const { return socket_; }
  static void reply(int requester, const std::string& text);

 private:
  Task<void> serve();
  Task<void> serveOne(int requester);

  kj::AsyncIoContext& io_;
  kj::AutoCloseFd socket_;
  Remount remount_;
  kj::UnixEventPort::FdObserver observer_;
  kj::Promise<void> serving_;
};

}  // namespace dfs
