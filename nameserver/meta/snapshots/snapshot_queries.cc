#include "nameserver/meta/snapshots/snapshot_queries.h"

#include "nameserver/meta/ancestors.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint32_t kCookiesPerSnapshotListing = 4096;  // looked at, whether it has them or not

}  // namespace

SnapshotQueries::SnapshotQueries(Kv& kv, const std::optional<Restrictions>& restrictions)
    : store_(kv) {
  if (restrictions) within_.emplace(kv, *restrictions);
}

std::vector<meta::SnapshotRecord> SnapshotQueries::visibleIn(InodeId directory) {
  std::vector<meta::SnapshotRecord> visible;
  if (meta::newestContaining(store_, directory) == 0) return visible;
  std::set<std::string> names;
  for (auto at : meta::Ancestors(store_, directory, meta::Ancestors::Removed::STOP)) {
    for (auto& snapshot : meta::snapshotsOn(store_, at)) {
      if (reach(snapshot.id, directory) == Errno::OK && names.insert(snapshot.name).second)
        visible.push_back(kj::mv(snapshot));
    }
  }
  std::sort(visible.begin(), visible.end(), [](auto& a, auto& b) { return a.id > b.id; });
  return visible;
}

uint64_t SnapshotQueries::named(InodeId directory, Bytes name) {
  for (auto at : meta::Ancestors(store_, directory, meta::Ancestors::Removed::STOP)) {
    for (auto& snapshot : meta::snapshotsOn(store_, at)) {
      if (meta::bytesOf(snapshot.name) == name && reach(snapshot.id, directory) == Errno::OK)
        return snapshot.id;
    }
  }
  return 0;
}

// --- reading ---

PastInode SnapshotQueries::shown(meta::SnapshotTree& tree, const meta::Inode& inode) {
  PastInode result{attrOf(store_, inode), false, inode.target};
  result.attr.xattrs = tree.hasXattrs(inode.ino);
  return result;
}

Outcome<PastInode> SnapshotQueries::lookup(uint64_t id, InodeId directory, Bytes name) {
  if (name.size() > kNameBytesMax) return Errno::NAME_TOO_LONG;
  if (auto err = reach(id, directory); err != Errno::OK) return err;
  meta::SnapshotTree tree(store_, id);
  auto ino = directory;
  if (name.size() != 0) ino = tree.lookup(directory, name).value_or(meta::Dirent()).ino;
  auto inode = tree.inode(ino);
  if (!inode || hides(directory, name)) return Errno::NO_ENT;
  return shown(tree, *inode);
}

Outcome<PastListing> SnapshotQueries::readdir(uint64_t id, InodeId directory, uint64_t cookie,
                                              uint32_t entriesMax) {
  if (auto err = reach(id, directory); err != Errno::OK) return err;
  meta::SnapshotTree tree(store_, id);
  if (!fixedUserMay(tree, tree.inode(directory).value(), meta::kMayRead)) return Errno::ACCESS;
  PastListing listing;
  for (uint32_t i = 0; i < kCookiesPerSnapshotListing && listing.entries.size() < entriesMax; ++i) {
    auto next = meta::nextRecord(store_, {directory, meta::Table::DIRENT, cookie + 1});
    if (!next || cookie == UINT64_MAX) return listing;
    cookie = *next;
    auto entry = tree.entry(directory, cookie);
    if (!entry || hides(directory, meta::bytesOf(entry->name))) continue;
    if (auto inode = tree.inode(entry->ino))
      listing.entries.push_back({entry->name, cookie, shown(tree, *inode)});
  }
  listing.next = cookie;
  return listing;
}

std::vector<RowInfo> SnapshotQueries::rows(uint64_t id, InodeId file, uint64_t first,
                                           uint64_t count) {
  meta::SnapshotTree tree(store_, id);
  std::vector<RowInfo> found;
  for (auto& [index, row] : tree.rows(tree.inode(file).value(), first, count, kRowsPerAnswerMax))
    found.push_back({index, row.block, row.end, true, row.holes});
  return found;
}

std::vector<meta::XattrRecord> SnapshotQueries::xattrs(uint64_t id, InodeId ino) {
  meta::SnapshotTree tree(store_, id);
  auto all = tree.xattrs(ino);
  if (!within_ || !within_->restrictions().fixedUser || within_->restrictions().uid == 0)
    return all;
  auto inode = tree.inode(ino).value();
  bool reads = fixedUserMay(tree, inode, meta::kMayRead) && (inode.directory() || mayRead(id, ino));
  std::erase_if(all, [reads](auto& xattr) {
    auto space = *xattrSpace(xattr.name);
    return space == XattrSpace::TRUSTED || (space == XattrSpace::USER && !reads);
  });
  return all;
}

// --- permissions ---

meta::OldDataAccess SnapshotQueries::accessOf(uint64_t id, const Rights& user, InodeId root) {
  // The snapshot of a removed directory is entered from the ancestor that has adopted it.
  auto snapshot = meta::findSnapshot(store_, id).value();
  return {store_, user, root == snapshot.directory ? snapshot.home : root,
          within_ ? within_->top() : InodeId()};
}

bool SnapshotQueries::mayOpen(uint64_t id, InodeId directory, Bytes name, const Rights& user,
                              InodeId root) {
  if (user.has(Capability::DAC_READ_SEARCH) || reach(id, directory) != Errno::OK) return true;
  auto access = accessOf(id, user, root);
  if (name.size() == 0 || meta::lastName(name) == meta::LastName::DOT)
    return access.mayEnter({.snapshot = id}, directory);
  meta::SnapshotTree tree(store_, id);
  auto entry = tree.lookup(directory, name).value_or(meta::Dirent());
  auto file = tree.inode(entry.ino);
  if (!file || hides(directory, name)) return true;
  // The kernel also opens a program to execute it. An old one may have flaws that were fixed since.
  // A container's own ones give no rights outside it.
  constexpr size_t kNamespacedCapabilityBytes = 24;
  bool isContainers = user.scope && user.scope->isConfined && user.mayReadAnyway(*file);
  bool isPrivileged = (file->mode & kSetIdBits) != 0 && file->uid != user.uid && !isContainers;
  for (auto& xattr : tree.xattrs(file->ino)) {
    isPrivileged |= xattr.name == kCapabilityName &&
                    !(isContainers && xattr.value.size() == kNamespacedCapabilityBytes);
  }
  return !isPrivileged && access.mayRead(id, directory, entry);
}

bool SnapshotQueries::fixedUserMay(meta::SnapshotTree& tree, const meta::Inode& inode,
                                   uint32_t want) {
  // What an honest client's kernel checks, for the inode as it was and as it is.
  auto user = fixedUser();
  if (!user || user->uid == 0) return true;
  meta::Requirements today;
  meta::PermissionSources(store_).addInode(today, inode.ino, inode.parent);
  for (auto& paths : today) {
    for (auto& one : paths.front()) {
      if (one.ino == inode.ino && !one.allow(*user, want)) return false;
    }
  }
  return meta::Permissions::of(inode, tree.accessAcl(inode.ino)).allow(*user, want);
}

Errno SnapshotQueries::reach(uint64_t id, InodeId directory) {
  meta::SnapshotTree tree(store_, id);
  if (!tree.contains(directory)) return Errno::NO_ENT;
  auto way = tree.pathUp(directory, within_ ? within_->top() : InodeId());
  if (way.empty()) return Errno::NO_ENT;
  if (!way[0].directory()) return Errno::NOT_DIR;
  if (!within_) return Errno::OK;
  if (way.back().ino != within_->top()) {
    auto snapshot = meta::findSnapshot(store_, id).value();
    if (within_->reach(snapshot.home) != Errno::OK || !within_->maySearch(snapshot.home))
      return Errno::NO_ENT;
  }
  auto hidden = tree.lookup(kRootInode, meta::bytesOf(meta::kGatewayStateName));
  for (auto& above : way) {
    if (hidden && hidden->ino == above.ino) return Errno::NO_ENT;
    if (!fixedUserMay(tree, above, meta::kMaySearch)) return Errno::ACCESS;
  }
  auto user = fixedUser();
  if (user && !accessOf(id, *user, within_->top()).mayEnter({.snapshot = id}, directory))
    return Errno::ACCESS;
  return Errno::OK;
}

bool SnapshotQueries::mayRead(uint64_t id, InodeId ino) {
  if (!within_) return true;
  meta::SnapshotTree tree(store_, id);
  for (auto& name : meta::namesInSnapshots(store_, ino, SIZE_MAX)) {
    if (id <= name.after || id > name.upTo || reach(id, name.directory) != Errno::OK) continue;
    if (!tree.inode(ino)) return false;
    auto user = fixedUser();
    if (!user) return true;
    auto entry = tree.entry(name.directory, name.cookie);
    if (entry && entry->ino == ino &&
        accessOf(id, *user, within_->top()).mayRead(id, name.directory, *entry))
      return true;
  }
  return false;
}

uint32_t SnapshotQueries::readableBytes(BlockId block) {
  using namespace meta;
  uint32_t bytes = 0;
  auto prefix = key(block.value);
  for (auto use = store_.from(Table::BLOCK, prefix); hasPrefix(*use, prefix); use->next()) {
    InodeId ino(keyNumber(use->key(), 1));
    auto atMost = isPreimageUse(use->key()) ? keyNumber(use->key(), 3) : kNewest;
    for (auto id = newestContaining(store_, ino, atMost); id != 0;
         id = newestContaining(store_, ino, id - 1)) {
      SnapshotTree tree(store_, id);
      auto seen = tree.rows(tree.inode(ino).value_or(Inode()), keyNumber(use->key(), 2), 1, 1);
      if (seen.empty() || seen[0].row.block != block) continue;
      if (seen[0].row.end > bytes && !mayRead(id, ino)) continue;
      bytes = kj::max(bytes, seen[0].row.end);
      break;
    }
  }
  return bytes;
}

}  // namespace dfs
