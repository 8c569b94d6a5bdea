#include "nameserver/meta/snapshot_queries.h"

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
  for (auto at = directory; at; at = store_.inode(at).orDefault(meta::Inode()).parent) {
    for (auto& snapshot : meta::snapshotsOn(store_, at)) {
      if (reach(snapshot.id, directory) == Errno::OK && names.insert(snapshot.name).second)
        visible.push_back(kj::mv(snapshot));
    }
    if (at == kRootInode) break;
  }
  std::sort(visible.begin(), visible.end(), [](auto& a, auto& b) { return a.id > b.id; });
  return visible;
}

uint64_t SnapshotQueries::named(InodeId directory, Bytes name) {
  for (auto at = directory; at; at = store_.inode(at).orDefault(meta::Inode()).parent) {
    for (auto& snapshot : meta::snapshotsOn(store_, at)) {
      if (meta::bytesOf(snapshot.name) == name && reach(snapshot.id, directory) == Errno::OK)
        return snapshot.id;
    }
    if (at == kRootInode) break;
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
    found.push_back({index, row.block, row.end, true});
  return found;
}

std::vector<meta::XattrRecord> SnapshotQueries::xattrs(uint64_t id, InodeId ino) {
  meta::SnapshotTree tree(store_, id);
  auto all = tree.xattrs(ino);
  if (!within_ || !within_->restrictions().fixedUser || within_->restrictions().uid == 0)
    return all;
  bool reads = fixedUserMay(tree, tree.inode(ino).value(), meta::kMayRead);
  std::erase_if(all, [reads](auto& xattr) {
    auto space = *xattrSpace(xattr.name);
    return space == XattrSpace::TRUSTED || (space == XattrSpace::USER && !reads);
  });
  return all;
}

// --- permissions ---

bool SnapshotQueries::permitsToday(const Rights& user, InodeId ino, uint32_t want) {
  KJ_IF_MAYBE(today, store_.anyInode(ino)) {
    return today->uid == user.uid || meta::Caller{user, store_}.may(*today, want);
  }
  return true;
}

bool SnapshotQueries::mayReadSuccessor(const Rights& user, const meta::Inode& file,
                                       InodeId directory, Bytes name) {
  KJ_IF_MAYBE(successor, store_.findName(directory, name)) {
    return file.uid == user.uid || permitsToday(user, successor->entry.ino, meta::kMayRead);
  }
  return true;
}

bool SnapshotQueries::mayOpen(uint64_t id, InodeId directory, Bytes name, const Rights& user,
                              InodeId root) {
  meta::SnapshotTree tree(store_, id);
  auto file = tree.inode(tree.lookup(directory, name).value_or(meta::Dirent()).ino);
  if (!file || user.has(Capability::DAC_READ_SEARCH)) return true;
  // The kernel also opens a program to execute it. An old one may have flaws that were fixed since.
  bool isPrivileged = (file->mode & kSetIdBits) != 0 && file->uid != user.uid;
  for (auto& xattr : tree.xattrs(file->ino)) isPrivileged |= xattr.name == kCapabilityName;
  if (isPrivileged || !permitsToday(user, file->ino, meta::kMayRead)) return false;
  if (!mayReadSuccessor(user, *file, directory, name)) return false;
  for (auto& above : wayUp(id, directory, root)) {
    if (!permitsToday(user, above.ino, meta::kMaySearch)) return false;
  }
  return true;
}

bool SnapshotQueries::fixedUserMay(meta::SnapshotTree& tree, const meta::Inode& inode,
                                   uint32_t want) {
  if (!within_ || !within_->restrictions().fixedUser) return true;
  Rights user{within_->restrictions().uid, within_->restrictions().gid, {}, 0};
  return (inode.uid == user.uid || tree.permits(user, inode, want)) &&
         permitsToday(user, inode.ino, want);
}

std::vector<meta::Inode> SnapshotQueries::wayUp(uint64_t id, InodeId directory, InodeId top) {
  meta::SnapshotTree tree(store_, id);
  auto last = meta::findSnapshot(store_, id).value().directory;
  std::vector<meta::Inode> way;
  std::set<InodeId> seen;  // contains() may have guessed
  for (auto at = tree.inode(directory); at && seen.insert(at->ino).second;
       at = tree.inode(way.back().parent)) {
    way.push_back(*at);
    if (at->ino == top || at->ino == last) return way;
  }
  return {};
}

Errno SnapshotQueries::reach(uint64_t id, InodeId directory) {
  meta::SnapshotTree tree(store_, id);
  if (!tree.contains(directory)) return Errno::NO_ENT;
  auto way = wayUp(id, directory, within_ ? within_->top() : InodeId());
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
  return Errno::OK;
}

bool SnapshotQueries::mayRead(uint64_t id, InodeId ino) {
  if (!within_) return true;
  meta::SnapshotTree tree(store_, id);
  for (auto& name : meta::namesInSnapshots(store_, ino, SIZE_MAX)) {
    if (id <= name.after || id > name.upTo || reach(id, name.directory) != Errno::OK) continue;
    auto inode = tree.inode(ino);
    if (!inode || !fixedUserMay(tree, *inode, meta::kMayRead)) return false;
    auto& machine = within_->restrictions();
    if (!machine.fixedUser) return true;
    auto entry = tree.entry(name.directory, name.cookie);
    if (entry && mayReadSuccessor({machine.uid, machine.gid, {}, 0}, *inode, name.directory,
                                  meta::bytesOf(entry->name)))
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
