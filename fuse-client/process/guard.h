#pragma once
// Cleans up after a mount whose process is killed: aborts the kernel's FUSE connection, and tells
// the name server.
//
// The kernel ends the connection by itself once the last thread of the process has exited. But a
// thread that invalidates or stores pages may be waiting for a READ that nobody will answer, and no
// signal interrupts that wait (V3). All programs that use the mount would then hang for ever. And
// other mounts would wait for this one's leases and locks until its session times out. So a small
// separate process, the guard, waits for the mount's process to die.
//
// Thread: the loop's, whose end counts as the end of the process. Owner: Mount.

#include <kj/io.h>

#include <atomic>
#include <string>
#include <vector>

namespace dfs {

class Guard {
 public:
  Guard(const std::vector<std::string>& nameservers, kj::AutoCloseFd page);
  // `page` is null, or the page() of the program that ran before a remount, whose guard keeps
  // watching.
  ~Guard();
  KJ_DISALLOW_COPY(Guard);

  std::atomic<uint64_t>* session() { return session_; }
  // Returns the session id in memory that both processes share, for VfsOptions::sessionAt.
  int page() const { return page_; }
  void watch(int control);
  // Starts the guard process. `control` comes from openFuseControl(). If the guard cannot be
  // started, this logs a warning, and only the cleanup after a kill is missing.

 private:
  const std::vector<std::string> nameservers_;
  kj::AutoCloseFd page_;
  std::atomic<uint64_t>* session_;
};

void takeGuardName();
// Renames this process and overwrites its arguments. It allocates nothing.
uint64_t sessionInPage(int page);
// Reads the session id from a Guard::page(). Returns 0 if the session has ended.

}  // namespace dfs
