#include "nameserver/meta/history/saved_permissions.h"

#include "nameserver/meta/record_bytes.h"

#include <algorithm>

namespace dfs::meta {
namespace {

constexpr size_t kSavedPermissionsMax = 128;  // in one record
constexpr size_t kSavedAclEntriesMax = 2048;  // likewise

void makeUnknown(Permissions& one) {
  one.mode = 0;
  one.acl = Acl();
  one.isUnknown = true;
}

void mergeOldest(PermissionList& list) {
  if (list.size() <= kSavedPermissionsMax) return;
  auto merged = list.end() - kSavedPermissionsMax;
  makeUnknown(*merged);
  for (auto one = list.begin(); one != merged; ++one) {
    merged->from = std::min(merged->from, one->from);
    merged->until = std::max(merged->until, one->until);
    if (one->uid != merged->uid) merged->uid = 0;
    if (one->ino != merged->ino) merged->ino = InodeId();
  }
  list.erase(list.begin(), merged);
}

void dropBriefestAcls(PermissionList& list) {
  std::multimap<uint64_t, Permissions*, std::greater<>> byDuration;
  for (auto& one : list) byDuration.emplace(one.until - one.from, &one);
  size_t entries = 0;
  for (auto [duration, one] : byDuration) {
    if (entries + one->acl.entries().size() > kSavedAclEntriesMax) makeUnknown(*one);
    entries += one->acl.entries().size();
  }
}

}  // namespace

Permissions Permissions::of(const Inode& inode, Acl acl) {
  return {inode.ino, inode.kind, inode.mode, inode.uid, inode.gid, inode.formerUid, kj::mv(acl)};
}

Permissions Permissions::of(Store& store, const Inode& inode) {
  return of(inode, store.accessAcl(inode.ino));
}

Permissions Permissions::unknown(Kind kind, uint32_t owner) {
  return {.kind = kind, .uid = owner, .isUnknown = true};
}

bool Permissions::allow(const Rights& user, uint32_t want) const {
  auto inGroup = [&user](uint32_t group) { return user.in(group); };
  if (user.uid == uid || (!isUnknown && user.scope && user.mayReadAnyway(*this))) return true;
  return permits({mode, uid, gid}, acl, user.uid, inGroup, want);
}

uint32_t Permissions::ofEverybody() const {
  uint32_t rights = mode & (mode >> 3) & 7;
  for (auto& entry : acl.entries()) rights &= entry.permissions;
  return rights;
}

uint32_t Permissions::revealing() const {
  if (isAncestor) return kMaySearch;
  if (kind == Kind::DIRECTORY) return kMayRead | kMaySearch;
  return kind == Kind::FILE ? kMayRead : kMayRead | kMayWrite;
}

RecordBytes SavedPermissions::encode() const {
  Writer w;
  w.u64(since).u64(movedAt);
  for (auto& one : list) {
    auto acl = one.acl.empty() ? RecordBytes() : one.acl.encode();
    w.u64(one.ino.value).u8(static_cast<uint8_t>(one.kind)).u16(one.mode);
    w.u32(one.uid).u32(one.gid).u32(one.formerUid).text({acl.begin(), acl.end()});
    w.u8(one.isAncestor).u8(one.isUnknown).u64(one.from).u64(one.until);
  }
  return w.done();
}

SavedPermissions SavedPermissions::decode(Bytes value) {
  Reader r(value);
  SavedPermissions saved{r.u64(), r.u64(), {}};
  auto readAcl = [&r]() {
    auto acl = Acl::parse(bytesOf(r.text()));
    KJ_REQUIRE(acl.ok(), "a record with an invalid ACL");
    return kj::mv(*acl);
  };
  while (!r.atEnd()) {
    saved.list.push_back({InodeId(r.u64()), r.kind(), r.u16(), r.u32(), r.u32(), r.u32(), readAcl(),
                          r.u8() != 0, r.u8() != 0, r.u64(), r.u64()});
  }
  return saved;
}

std::optional<SavedPermissions> loadPermissions(Store& store, SnapshotKey section, uint64_t id) {
  return store.find<SavedPermissions>(Table::SNAPSHOT, key(section, id));
}

void savePermissions(Store& store, SnapshotKey section, uint64_t id, SavedPermissions saved) {
  std::erase_if(saved.list, [](auto& one) { return one.arePublic(); });
  mergeOldest(saved.list);
  dropBriefestAcls(saved.list);
  store.put(Table::SNAPSHOT, key(section, id), saved.encode());
}

}  // namespace dfs::meta
