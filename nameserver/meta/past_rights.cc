#include "nameserver/meta/past_rights.h"

#include "common/posix/file_time.h"
#include "nameserver/meta/context.h"
#include "nameserver/meta/past_lineage.h"

#include <algorithm>

namespace dfs::meta {
namespace {

constexpr uint32_t kGroupAndOthers = 011;  // times a right
constexpr uint32_t kOwnerReads = 0400;
constexpr int kNamesLookedAt = 64;  // of one inode: current ones, and as many ended ones
constexpr int kAncestorsMax = 2048;

uint32_t rightsOfEverybody(const Inode& inode, const Acl& acl) {
  uint32_t rights = inode.mode & (inode.mode >> 3) & 7;
  for (auto& entry : acl.entries()) rights &= entry.permissions;
  return rights;
}

uint32_t withheld(Store& store, const Inode& today, const Inode& from, uint32_t rights) {
  // Those of the rights, as bits of a mode, that `today` may deny to somebody of the group or the others of `from`.
  auto acl = store.accessAcl(today.ino);
  bool samePeople = today.gid == from.gid && acl.entries() == store.accessAcl(from.ino).entries();
  return (rights * kGroupAndOthers) &
         ~(samePeople ? today.mode : rightsOfEverybody(today, acl) * kGroupAndOthers);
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

bool isHarderToReach(Store& store, InodeId directory, InodeId than) {
  // Behind a directory that somebody cannot pass who gets to the other one.
  if (directory == than) return false;
  auto old = wayUp(store, than);
  for (auto& door : wayUp(store, directory)) {
    auto isNoWider = [&](const Inode& passed) {
      return (withheld(store, door, passed, kMaySearch) & passed.mode) == 0;
    };
    if (std::none_of(old.begin(), old.end(), isNoWider)) return true;
  }
  return false;
}

uint32_t closedToday(Store& store, const PastItem& name, const Inode& contents) {
  auto versions = name.until == 0 ? std::vector<PastItem>() : laterVersions(store, name);
  versions.push_back(name);
  uint32_t closed = 0;
  bool givenAway = false, closedToStrangers = false;
  for (auto& version : versions) {
    auto today = heldInode(store, version.ino);
    if (today.kind != contents.kind) continue;
    bool mayHaveMoved = today.ino == name.ino ? name.until != 0 : !today.directory();
    if (mayHaveMoved && isHarderToReach(store, placeOf(store, today.ino).value().of, name.of))
      closed = 077;
    if (today.ino == contents.ino) continue;
    uint32_t besides = today.directory() ? kMaySearch : today.kind == Kind::FILE ? 0 : kMayWrite;
    closed |= withheld(store, today, contents, kMayRead | besides);
    if (today.uid == contents.uid || contents.uid == 0 || today.kind != Kind::FILE) continue;
    givenAway |= today.ino == name.ino || today.formerUid == contents.uid;
    closedToStrangers |= (rightsOfEverybody(today, store.accessAcl(today.ino)) & kMayRead) == 0;
  }
  return givenAway && closedToStrangers ? closed | kOwnerReads : closed;
}

uint64_t lastWritten(const Inode& file) {
  // A write that has the same time as the end of a name came before it.
  auto changed = nanosOf(file.ctime);
  auto time = std::max(file.touched, file.mtimeSet ? 0 : nanosOf(file.mtime));
  return (time == 0 ? changed : std::min(time, changed)) - 1;
}

bool isOrWasBelow(Store& store, InodeId directory, InodeId root, uint64_t at) {
  for (auto& above : wayUp(store, directory)) {
    if (above.ino == root) return true;  // a directory's past goes with it
  }
  for (int i = 0; i < kAncestorsMax && directory != root; ++i) {
    auto parents = parentsAt(store, directory, at);
    if (parents.empty()) return false;
    directory = parents.front();
  }
  return directory == root;
}

std::optional<uint32_t> closedByLaterWrites(Store& store, const PastItem& name,
                                            const Inode& contents, uint64_t at, InodeId root) {
  // Such contents are judged by where the file was when they were complete, or when they ended.
  auto written = lastWritten(contents);
  if (contents.kind != Kind::FILE || written <= at) return 0;
  auto end = std::min(endOf(placeOf(store, name.ino).value()),
                      endOf(placeOf(store, contents.ino).value()));
  bool isInside = root == kRootInode;
  for (auto moment : {written, std::max(written, end - 1)}) {
    for (auto parent : parentsAt(store, name.ino, moment)) {
      if (!isOrWasBelow(store, parent, root, moment)) continue;
      if (!isHarderToReach(store, parent, name.of)) return 0;
      isInside = true;
    }
  }
  return isInside ? std::optional<uint32_t>(077) : std::nullopt;
}

}  // namespace

std::vector<InodeId> parentsAt(Store& store, InodeId ino, uint64_t at) {
  std::vector<InodeId> parents;
  auto link = store.from(Table::LINK, key(ino.value));
  for (int i = 0; i < kNamesLookedAt && link->valid() && keyNumber(link->key(), 0) == ino.value;
       ++i, link->next()) {
    auto parent = keyNumber(link->key(), 1);
    auto entry =
        KJ_ASSERT_NONNULL(store.get(Table::DIRENT, key(parent, keyNumber(link->key(), 2))));
    if (trusted(store.past(), Dirent::decode(entry).since) <= at) parents.emplace_back(parent);
  }
  auto ended = holderOf(store, ino);
  for (int i = 0; i < kNamesLookedAt && ended && ended->until > at; ++i) {
    if (ended->since <= at) parents.push_back(ended->of);
    ended = holderOf(store, ino, ended->until - 1);
  }
  return parents;
}

std::optional<uint32_t> modeInThePast(Store& store, const PastItem& name, const Inode& contents,
                                      uint64_t at, InodeId root) {
  if (contents.kind == Kind::SYMLINK) return contents.mode;
  auto byWrites = closedByLaterWrites(store, name, contents, at, root);
  if (!byWrites) return std::nullopt;
  auto closed = *byWrites | closedToday(store, name, contents);
  // An access list whose mask is empty is not looked at: whom it names would count among the others.
  if ((closed & contents.mode) != 0 && !store.accessAcl(contents.ino).empty()) closed |= 077;
  return contents.mode & ~closed & ~(contents.directory() ? 0 : kSetUid | kSetGid);
}

}  // namespace dfs::meta
