#pragma once
// What the host knows of a process that called.
//
// Thread: the loop's. Owner: Mount. Behind an interface because a fake kernel's callers have no /proc.

#include "fuse-client/fuse/status_files.h"
#include "fuse-client/fuse/system_call.h"
#include "fuse-client/fuse/user_namespaces.h"
#include "fuse-client/vfs/vfs.h"

#include <cstdint>
#include <unordered_map>
#include <vector>

namespace dfs {

class CallerStatus : public Callers {
 public:
  virtual bool killed(int32_t tid) = 0;
  // SIGKILL is pending. False for tid 0.
  virtual bool gone(int32_t tid) = 0;
  // There is no such thread. False for tid 0.
  virtual bool dying(int32_t tid) = 0;
  // That, or the thread is gone, or on its way out: the kernel closes its files, and hears of no further signal. True for tid 0 (a
  // caller of another pid namespace): its signals cannot be seen, and one that cannot be killed would be worse than one that is
  // interrupted.
  virtual bool hasAllCapabilities(int32_t /*tid*/) { return true; }
  // Of root, and quicker than rights(): all that concern files, and over all of them. True if the thread cannot be seen.
  virtual bool isExecuting(int32_t /*tid*/) { return false; }
  // It is in execve(2) and has no program yet: whoever inspects it waits. True for tid 0.
  virtual bool isUmount(int32_t tid) { return false; }
  // The program is umount(8).
  virtual uint32_t process(int32_t tid) { return static_cast<uint32_t>(tid); }
  // The thread's process id; 0 if it cannot be seen.
  virtual std::string program(int32_t /*tid*/) { return {}; }  // that process's name, or empty
  virtual SystemCall systemCall(int32_t /*tid*/) { return SystemCall::UNSEEN; }
  // REQUIRES: it waits for the answer to a GETATTR or LOOKUP. During an exec, asking would block.
};

class ProcCallerStatus final : public CallerStatus {
  // From /proc/TID/status, schedstat and syscall.
 public:
  bool killed(int32_t tid) override;
  bool gone(int32_t tid) override;
  bool dying(int32_t tid) override;
  bool hasAllCapabilities(int32_t tid) override;
  bool isExecuting(int32_t tid) override;
  bool isUmount(int32_t tid) override;
  CallerRights rights(int32_t tid) override;
  kj::Maybe<ThreadState> thread(int32_t tid) override;
  InCall truncating(int32_t tid) override;
  InCall reading(int32_t tid) override;
  InCall seeking(int32_t tid) override;
  uint32_t process(int32_t tid) override;
  std::string program(int32_t tid) override;
  SystemCall systemCall(int32_t tid) override;

 private:
  std::unordered_map<int32_t, uint32_t> processes_;  // by thread; verified at each use
  StatusFiles statusFiles_;
  UserNamespaces namespaces_;
};

}  // namespace dfs
