#include "fuse-client/paths/rights.h"

#include <sys/stat.h>

namespace dfs {

uint32_t permissionsOfCopy(const Guarded& source, const Acl& acl, uint32_t gid) {
  uint32_t group = source.mode >> 3 & 7, others = source.mode & 7;
  uint32_t mask = group, users = 7, groups = 7;  // of the list: what each named one has
  for (auto& entry : acl.entries()) {
    if (entry.tag == Acl::Tag::GROUP_OBJ) group = entry.permissions & mask;
    if (entry.tag == Acl::Tag::USER) users &= entry.permissions & mask;
    if (entry.tag == Acl::Tag::GROUP) groups &= entry.permissions & mask;
  }
  others &= users & groups;
  group &= users;
  // Who is in the source's group is one of the others here.
  if (gid != source.gid) group = others = others & group;
  return (source.mode & 0700) | group << 3 | others;
}

uint32_t modeOfCopy(const Guarded& source, const Acl& acl, uint32_t uid, uint32_t gid) {
  auto mode = permissionsOfCopy(source, acl, source.gid) | (source.mode & S_ISVTX);
  if (uid == source.uid) mode |= source.mode & S_ISUID;
  if (gid == source.gid) mode |= source.mode & S_ISGID;
  return mode;
}

uint32_t modeOfSuccessor(const Guarded& old, std::optional<uint32_t> wanted, uint32_t uid,
                         uint32_t gid) {
  if (!wanted) return old.mode & 01777;
  return modeOfCopy({*wanted, uid, gid}, Acl(), old.uid, old.gid);
}

}  // namespace dfs
