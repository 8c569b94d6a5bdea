#pragma once
// What is done for a mount whose process is killed: the kernel's connection is ended, and the name server is told.
//
// The kernel ends the connection by itself once the last thread of the process has gone. But a thread that drops or stores pages may
// wait for a READ that nobody answers any more, and no signal ends it (V3): all programs that use the mount would wait with it, for
// ever. And other mounts would wait for what this one held until it has been silent for long enough. So a small process of its own
// waits for the death of the mount's.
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
  // page: none, or page() of the program before a remount, whose guard keeps watching.
  ~Guard();
  KJ_DISALLOW_COPY(Guard);

  std::atomic<uint64_t>* session() { return session_; }
  // Memory that both processes see: VfsOptions::sessionAt.
  int page() const { return page_; }
  void watch(int control);
  // From now on. `control`: of openFuseControl(). Without a guard all works but for that death; the log says so then.

 private:
  const std::vector<std::string> nameservers_;
  kj::AutoCloseFd page_;
  std::atomic<uint64_t>* session_;
};

void takeGuardName();
// Renames this process and overwrites its arguments. It allocates nothing.
uint64_t sessionInPage(int page);  // of Guard::page(); 0: it has ended

}  // namespace dfs
