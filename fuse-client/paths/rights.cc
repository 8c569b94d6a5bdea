#include "fuse-client/paths/rights.h"

#include <sys/stat.h>

#include <map>

namespace dfs {
namespace {

struct ReadGrants {
  explicit ReadGrants(const DirectoryAccess& of) : others(of.inode.mode & kReadAndSearch) {
    auto mask = of.inode.mode >> 3 & kReadAndSearch;
    bool usesAcl = !of.acl.empty() && (of.inode.mode & S_IRWXG) != 0;  // as in permits()
    if (!usesAcl) groups[of.inode.gid] = mask;
    for (auto& entry : of.acl.entries()) {
      if (!usesAcl) break;
      if (entry.tag == Acl::Tag::USER) users[entry.id] = entry.permissions & mask;
      if (entry.tag == Acl::Tag::GROUP) groups[entry.id] |= entry.permissions & mask;
      if (entry.tag == Acl::Tag::GROUP_OBJ) groups[of.inode.gid] |= entry.permissions & mask;
    }
    for (auto [gid, bits] : groups) {
      least &= bits;
      most |= bits;
    }
  }

  static constexpr uint32_t kReadAndSearch = 5;
  using ById = std::map<uint32_t, uint32_t>;
  ById users, groups;
  uint32_t others;
  uint32_t least = others, most = others;  // of a user without an entry, in whichever groups
};

uint32_t bitsGained(const ReadGrants::ById& before, uint32_t unnamedBefore,
                    const ReadGrants::ById& after, uint32_t unnamedAfter) {
  uint32_t gained = 0;
  for (auto [id, bits] : after)
    gained |= bits & ~(before.contains(id) ? before.at(id) : unnamedBefore);
  for (auto [id, bits] : before) gained |= after.contains(id) ? 0 : unnamedAfter & ~bits;
  return gained;
}

}  // namespace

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

bool admitsUser(const DirectoryAccess& directory, uint32_t uid) {
  ReadGrants grants(directory);
  auto bits = grants.users.contains(uid) ? grants.users.at(uid) : grants.least;
  return bits == ReadGrants::kReadAndSearch;
}

bool admitsMore(const DirectoryAccess& one, const DirectoryAccess& than) {
  ReadGrants after(one), before(than);
  for (auto owner : {one.inode.uid, than.inode.uid}) {
    after.users.erase(owner);
    before.users.erase(owner);
  }
  return (after.others & ~before.others) != 0 ||
         bitsGained(before.groups, before.least, after.groups, after.others) != 0 ||
         bitsGained(before.users, before.least, after.users, after.most) != 0;
}

uint32_t bitsBeyond(const DirectoryAccess& wanted, const DirectoryAccess& present) {
  auto bits = wanted.inode.mode & (S_IRWXG | S_IRWXO);
  auto ofEverybody = permissionsOfCopy(present.inode, present.acl, ~present.inode.gid);
  auto narrowed = wanted;
  for (auto withheld : {bits & ~present.inode.mode, bits & ~ofEverybody}) {
    narrowed.inode.mode = wanted.inode.mode & ~withheld;
    // Without a mask, an ACL no longer denies anything.
    if (!admitsMore(narrowed, present) && !admitsMore(narrowed, wanted)) return withheld;
  }
  return bits;
}

}  // namespace dfs
