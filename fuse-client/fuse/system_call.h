#pragma once
// Classifies a thread's system call by the kernel locks that it takes.
//
// Thread: any; a pure function.

#include <string>

namespace dfs {

enum class SystemCall {
  UNSEEN,
  READS,             // read(2) and the like: no lock during a GETATTR
  INSPECTS,          // stat(2), access(2), a plain open(2): the same, and none on what it finds
  SETS_PERMISSIONS,  // chmod(2), chown(2): no lock during a GETATTR
  CHANGES_NAME,      // walks to a directory, then may lock it
  RENAMES,           // that too
  RENAMES_NO_REPLACE,
  SYNCS_MOUNT,  // syncfs(2), which returns errors, unlike sync(2)
  OTHER,
  UNNUMBERED,  // of a 32-bit program, or of a thread of the kernel's
};

inline bool isRename(SystemCall call) {
  return call == SystemCall::RENAMES || call == SystemCall::RENAMES_NO_REPLACE;
}
inline bool changesName(SystemCall call) {
  return call == SystemCall::CHANGES_NAME || isRename(call);
}

SystemCall classifySystemCall(const std::string& line);  // of /proc/TID/syscall

}  // namespace dfs
