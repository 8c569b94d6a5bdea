#include "nameserver/meta/past_rights.h"

#include "nameserver/meta/context.h"

#include <algorithm>

namespace dfs::meta {
namespace {

constexpr uint32_t kGroupAndOthers = 011;  // times a right
constexpr int kSuccessorsMax = 64;         // that have had the name since, and are looked at

uint32_t withheld(Store& store, const Inode& today, const Inode& from, uint32_t rights) {
  // Those of the rights, as bits of a mode, that `today` may deny to somebody of the group or the others of `from`.
  auto acl = store.accessAcl(today.ino);
  bool samePeople = today.gid == from.gid && acl.entries() == store.accessAcl(from.ino).entries();
  uint32_t everybody = today.mode & (today.mode >> 3) & 7;
  for (auto& entry : acl.entries()) everybody &= entry.permissions;
  return (rights * kGroupAndOthers) & ~(samePeople ? today.mode : everybody * kGroupAndOthers);
}

uint32_t withheldBy(Store& store, InodeId successor, const Inode& contents) {
  if (successor == contents.ino) return 0;
  auto today = heldInode(store, successor);
  if (today.kind != contents.kind) return 0;
  uint32_t besides = today.directory() ? kMaySearch : today.kind == Kind::FILE ? 0 : kMayWrite;
  return withheld(store, today, contents, kMayRead | besides);
}

std::vector<Inode> wayUp(Store& store, InodeId directory) {
  std::vector<Inode> way;
  for (auto next = store.anyInode(directory); next != nullptr;
       next = store.anyInode(way.back().parent)) {
    way.push_back(kj::mv(KJ_ASSERT_NONNULL(next)));
    if (way.back().ino == kRootInode) break;
  }
  return way;
}

bool wasPutAway(Store& store, const PastItem& name) {
  // Behind a directory that somebody cannot pass who gets to its old place.
  auto place = placeOf(store, name.ino);
  if (!place || place->of == name.of) return false;
  auto old = wayUp(store, name.of);
  for (auto& door : wayUp(store, place->of)) {
    auto isNoWider = [&](const Inode& passed) {
      return (withheld(store, door, passed, kMaySearch) & passed.mode) == 0;
    };
    if (std::none_of(old.begin(), old.end(), isNoWider)) return true;
  }
  return false;
}

}  // namespace

uint32_t modeInThePast(Store& store, const PastItem& name, const Inode& contents) {
  if (contents.kind == Kind::SYMLINK) return contents.mode;
  uint32_t closed = withheldBy(store, name.ino, contents);
  if (name.until != 0) {
    KJ_IF_MAYBE(today, store.findName(name.of, bytesOf(name.name)))
      closed |= withheldBy(store, today->entry.ino, contents);
    auto later = firstPast(store, name.of, name.cookie, name.until + 1);
    for (int i = 0; i < kSuccessorsMax && later && later->name == name.name; ++i) {
      closed |= withheldBy(store, later->ino, contents);
      later = firstPast(store, name.of, name.cookie, later->until + 1);
    }
    if (wasPutAway(store, name)) closed = 077;
  }
  // An access list whose mask is empty is not looked at: whom it names would count among the others.
  if ((closed & contents.mode) != 0 && !store.accessAcl(contents.ino).empty()) closed = 077;
  return contents.mode & ~closed & ~(contents.directory() ? 0 : kSetUid | kSetGid);
}

}  // namespace dfs::meta
