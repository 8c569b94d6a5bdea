#include "fuse-client/fuse/system_call.h"

#include <fcntl.h>
#include <sys/syscall.h>

#include <array>
#include <cstdint>
#include <cstdio>
#include <sstream>

namespace dfs {

SystemCall classifySystemCall(const std::string& line) {
  std::istringstream words(line);
  long number = 0;
  if (!(words >> number)) return SystemCall::UNSEEN;
  std::array<uint64_t, 6> arguments{};
  uint64_t stack = 0;
  for (auto& argument : arguments) words >> std::hex >> argument;
  words >> stack;
  // A 32-bit program has other numbers.
  if (!words || (sizeof(long) > 4 && stack <= UINT32_MAX)) return SystemCall::UNNUMBERED;
  auto ofOpen = [](uint64_t flags) {
    return (flags & (O_CREAT | O_TRUNC)) != 0 ? SystemCall::CHANGES_NAME : SystemCall::INSPECTS;
  };
  switch (number) {
    case SYS_read:
    case SYS_pread64:
    case SYS_readv:
    case SYS_preadv:
    case SYS_preadv2:
      return SystemCall::READS;
#ifdef SYS_open  // newer architectures have only the calls with "at"
    case SYS_open:
      return ofOpen(arguments[1]);
    case SYS_stat:
    case SYS_lstat:
    case SYS_access:
    case SYS_readlink:
      return SystemCall::INSPECTS;
    case SYS_chmod:
    case SYS_chown:
    case SYS_lchown:
      return SystemCall::SETS_PERMISSIONS;
    case SYS_mkdir:
    case SYS_rmdir:
    case SYS_link:
    case SYS_symlink:
    case SYS_unlink:
      return SystemCall::CHANGES_NAME;
    case SYS_rename:
      return SystemCall::RENAMES;
#endif
    case SYS_openat:
      return ofOpen(arguments[2]);
#ifdef SYS_newfstatat
    case SYS_newfstatat:
#endif
    case SYS_fstat:
    case SYS_statx:
    case SYS_faccessat:
    case SYS_faccessat2:
    case SYS_readlinkat:
    case SYS_getxattr:
    case SYS_lgetxattr:
    case SYS_listxattr:
    case SYS_llistxattr:
    case SYS_chdir:
      return SystemCall::INSPECTS;
    case SYS_fchmodat:
    case SYS_fchownat:
      return SystemCall::SETS_PERMISSIONS;
#ifdef SYS_renameat
    case SYS_renameat:
      return SystemCall::RENAMES;
#endif
    case SYS_renameat2:
      return (arguments[4] & RENAME_NOREPLACE) != 0 ? SystemCall::RENAMES_NO_REPLACE
                                                    : SystemCall::RENAMES;
    case SYS_mkdirat:
    case SYS_mknodat:
    case SYS_linkat:
    case SYS_symlinkat:
    case SYS_unlinkat:
      return SystemCall::CHANGES_NAME;
    case SYS_syncfs:
      return SystemCall::SYNCS_MOUNT;
    default:
      return SystemCall::OTHER;
  }
}

}  // namespace dfs
