#pragma once
// Classifies a thread's system call by the kernel locks that it takes.
//
// Thread: any; a pure function.

#include <string>

namespace dfs {

enum class SystemCall {
  UNSEEN,
  READS,  // read(2) and the like, which hold no lock during a GETATTR.
  INSPECTS,
  // stat(2), access(2) and a plain open(2), which hold no lock during a GETATTR, and do not lock
  // the inode that they find.

  SETS_PERMISSIONS,  // chmod(2) and chown(2), which hold no lock during a GETATTR.
  CHANGES_NAME,      // Walks to a directory, and may then lock it.
  RENAMES,           // Locks like CHANGES_NAME.
  RENAMES_NO_REPLACE,
  SYNCS_MOUNT,  // syncfs(2), which returns errors, unlike sync(2).
  OTHER,
  UNNUMBERED,  // A call of a 32-bit program or of a kernel thread.
};

inline bool isRename(SystemCall call) {
  return call == SystemCall::RENAMES || call == SystemCall::RENAMES_NO_REPLACE;
}
inline bool changesName(SystemCall call) {
  return call == SystemCall::CHANGES_NAME || isRename(call);
}

SystemCall classifySystemCall(const std::string& line);  // Parses a line of /proc/TID/syscall.

}  // namespace dfs
