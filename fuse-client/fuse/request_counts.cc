#include "fuse-client/fuse/request_counts.h"

#include <linux/fuse.h>

#include <map>
#include <utility>

namespace dfs {
namespace {

constexpr std::pair<uint32_t, const char*> kKinds[] = {
    {FUSE_LOOKUP, "lookup"},
    {FUSE_GETATTR, "getattr"},
    {FUSE_SETATTR, "setattr"},
    {FUSE_READLINK, "readlink"},
    {FUSE_SYMLINK, "symlink"},
    {FUSE_MKNOD, "mknod"},
    {FUSE_MKDIR, "mkdir"},
    {FUSE_UNLINK, "unlink"},
    {FUSE_RMDIR, "rmdir"},
    {FUSE_RENAME, "rename"},
    {FUSE_RENAME2, "rename"},
    {FUSE_LINK, "link"},
    {FUSE_OPEN, "open"},
    {FUSE_READ, "read"},
    {FUSE_WRITE, "write"},
    {FUSE_STATFS, "statfs"},
    {FUSE_RELEASE, "release"},
    {FUSE_FSYNC, "fsync"},
    {FUSE_SETXATTR, "setxattr"},
    {FUSE_GETXATTR, "getxattr"},
    {FUSE_LISTXATTR, "listxattr"},
    {FUSE_REMOVEXATTR, "setxattr"},
    {FUSE_FLUSH, "flush"},
    {FUSE_OPENDIR, "opendir"},
    {FUSE_READDIR, "readdir"},
    {FUSE_READDIRPLUS, "readdir"},
    {FUSE_RELEASEDIR, "releasedir"},
    {FUSE_FSYNCDIR, "fsync"},
    {FUSE_GETLK, "lock"},
    {FUSE_SETLK, "lock"},
    {FUSE_SETLKW, "lock"},
    {FUSE_CREATE, "create"},
    {FUSE_FORGET, "forget"},
    {FUSE_BATCH_FORGET, "forget"},
    {FUSE_FALLOCATE, "fallocate"},
    {FUSE_LSEEK, "lseek"},
    {FUSE_COPY_FILE_RANGE, "copy"},
    {FUSE_SYNCFS, "fsync"},
    {FUSE_DESTROY, "fsync"},
};

}  // namespace

const char* RequestCounts::nameOf(uint32_t opcode) {
  for (auto& [known, name] : kKinds) {
    if (known == opcode) return name;
  }
  return "call";
}

std::map<std::string, uint64_t> RequestCounts::byKind() const {
  std::map<std::string, uint64_t> kinds;  // several opcodes may be of one
  for (auto& [opcode, name] : kKinds) {
    if (counts_[opcode] != 0) kinds[name] += counts_[opcode];
  }
  return kinds;
}

}  // namespace dfs
