#include "nameserver/meta/snapshots/snapshot_names.h"

#include "common/base/limits.h"

namespace dfs::meta {

bool SnapshotNames::mayList(InodeId directory) {
  // The records of an inode outside the snapshot mean nothing. So its parents are only candidates,
  // and are confirmed from the top down. Without recursion: users choose the depth.
  std::vector<Inode> unconfirmed;
  for (auto at = directory; directories_.try_emplace(at).second && id_ != 0;) {
    auto inode = tree_.inode(at);
    if (!inode || !inode->directory()) break;
    unconfirmed.push_back(*inode);
    if (at == top_) break;
    at = inode->parent;
  }
  for (; !unconfirmed.empty(); unconfirmed.pop_back())
    directories_[unconfirmed.back().ino] = examine(unconfirmed.back());
  return directories_.at(directory).has_value();
}

std::optional<SnapshotNames::Listable> SnapshotNames::examine(const Inode& directory) {
  if (directory.ino == top_)
    return permitsListing(directory) ? std::optional(Listable()) : std::nullopt;
  for (auto place = nextPlace(directory.ino, {directory.parent});
       place && place->directory == directory.parent;
       place = nextPlace(directory.ino, {place->directory, place->cookie + 1})) {
    auto found = entry(*place);
    if (found && found->ino == directory.ino && permitsListing(directory))
      return Listable{directory.parent, found->name};
  }
  return std::nullopt;
}

bool SnapshotNames::permitsListing(const Inode& directory) {
  if (restricted_ != nullptr && !restricted_->readdir(id_, directory.ino, 0, 0).ok()) return false;
  if (user_.has(Capability::DAC_READ_SEARCH)) return true;
  return permits(
      {directory.mode, directory.uid, directory.gid}, tree_.accessAcl(directory.ino), user_.uid,
      [this](uint32_t group) { return user_.in(group); }, kMayRead | kMaySearch);
}

std::optional<Dirent> SnapshotNames::entry(NamePlace place) {
  if (!mayList(place.directory)) return std::nullopt;
  auto found = tree_.entry(place.directory, place.cookie);
  bool mayBeHidden = found && restricted_ != nullptr && place.directory == kRootInode;
  if (mayBeHidden && !restricted_->lookup(id_, kRootInode, bytesOf(found->name)).ok())
    found.reset();
  return found;
}

bool SnapshotNames::has(InodeId directory, const std::string& name, InodeId ino) {
  return mayList(directory) && tree_.lookup(directory, bytesOf(name)).value_or(Dirent()).ino == ino;
}

std::optional<NamePlace> SnapshotNames::nextPlace(InodeId ino, NamePlace from) {
  std::optional<NamePlace> next;
  auto current = store_.from(Table::LINK, key(ino.value, from.directory.value, from.cookie));
  if (hasPrefix(*current, key(ino.value)))
    next = {InodeId(keyNumber(current->key(), 1)), keyNumber(current->key(), 2)};
  auto former = store_.from(
      Table::SNAPSHOT, key(SnapshotKey::FORMER_NAME, ino.value, from.directory.value, from.cookie));
  if (hasPrefix(*former, key(SnapshotKey::FORMER_NAME, ino.value))) {
    NamePlace place{InodeId(keyNumber(former->key(), 2)), keyNumber(former->key(), 3)};
    next = std::min(next.value_or(place), place);
  }
  return next;
}

std::optional<PlacedName> SnapshotNames::nextName(InodeId ino, NamePlace from) {
  while (auto place = nextPlace(ino, from)) {
    if (auto found = entry(*place); found && found->ino == ino)
      return PlacedName{*place, kj::mv(found->name)};
    from = mayList(place->directory) ? NamePlace{place->directory, place->cookie + 1}
                                     : NamePlace{InodeId(place->directory.value + 1)};
  }
  return std::nullopt;
}

std::optional<PlacedName> SnapshotNames::firstName(InodeId ino) {
  if (id_ == 0) return std::nullopt;
  if (ino == top_) return PlacedName();
  auto [known, isNew] = firstNames_.try_emplace(ino);
  if (isNew && tree_.contains(ino)) known->second = nextName(ino, {});
  return known->second;
}

PathTail SnapshotNames::pathOf(InodeId directory) {
  PathTail path;
  for (; directory != top_ && path.tail.size() < kTargetBytesMax;) {
    auto& listable = directories_.at(directory).value();
    path.tail.insert(0, path.tail.empty() ? listable.name : listable.name + "/");
    directory = listable.parent;
  }
  if (directory != top_) path.above = directory;
  return path;
}

}  // namespace dfs::meta
