// See context.h.

#include "nameserver/meta/context.h"

#include "common/base/limits.h"

#include <algorithm>

namespace dfs::meta {

bool Caller::may(const Inode& inode, uint32_t want) const {
  if (has(Capability::DAC_OVERRIDE, inode)) return true;
  if ((want & kMayWrite) == 0 && has(Capability::DAC_READ_SEARCH, inode)) return true;
  return permits(
      {inode.mode, inode.uid, inode.gid}, store.accessAcl(inode.ino), uid,
      [this](uint32_t group) { return in(group); }, want);
}

Outcome<Inode> searchDirectory(Context& c, InodeId ino) {
  KJ_IF_MAYBE(inode, c.store.inode(ino)) {
    if (!inode->directory()) return Errno::NOT_DIR;
    if (!c.caller.may(*inode, kMaySearch)) return Errno::ACCESS;
    if (inode->nlink == 0) return Errno::NO_ENT;
    return kj::mv(*inode);
  }
  return Errno::STALE;
}

LastName lastName(Bytes name) {
  if (name.size() == 1 && name[0] == '.') return LastName::DOT;
  if (name.size() == 2 && name[0] == '.' && name[1] == '.') return LastName::DOT_DOT;
  return LastName::NORMAL;
}

Errno checkName(Bytes name) {
  if (name.size() == 0) return Errno::NO_ENT;
  if (name.size() > kNameBytesMax) return Errno::NAME_TOO_LONG;
  for (auto b : name) {
    if (b == '/' || b == 0) return Errno::INVAL;
  }
  return Errno::OK;
}

Errno mayAddName(Context& c, const Inode& directory, Bytes name) {
  if (auto refusal = checkName(name); refusal != Errno::OK) return refusal;
  if (lastName(name) != LastName::NORMAL) return Errno::EXIST;
  if (c.store.findName(directory.ino, name) != nullptr) return Errno::EXIST;
  return c.caller.may(directory, kMayWrite) ? Errno::OK : Errno::ACCESS;
}

}  // namespace dfs::meta
