#include "tools/mirror/parking.h"

#include "fuse-client/paths/recursive.h"
#include "tools/mirror/inode_writer.h"

namespace dfs {

Parking::Parking(MirrorDirectory& directory, uint64_t update)
    : directory_(directory),
      linksName_(kj::str(".dfs-mirror-", kj::hex(update)).cStr()),
      movedName_(linksName_ + "-moved") {}

Task<Outcome<HeldInode>> Parking::make(HeldInode parent, std::string name) {
  auto& host = directory_.tree().host();
  auto made = co_await hold(host, directory_.vfs().mkdir(parent->ino, name, 0700, Caller()));
  if (made.err() != Errno::EXIST) co_return kj::mv(made);
  co_return co_await hold(host, directory_.vfs().lookup(parent->ino, name));
}

Task<Outcome<HeldInode>> Parking::forLinks() {
  if (links_) co_return *links_;
  auto made = co_await make(directory_.inode(), linksName_);
  if (made.ok()) links_ = *made;
  co_return kj::mv(made);
}

Task<Errno> Parking::addDoor(std::optional<HeldInode> original) {
  MirroredAttributes permissions;
  permissions.attr.mode = 0711;
  auto parent = directory_.inode();
  auto name = movedName_;
  if (original) {
    auto xattrs = co_await readXattrs(directory_.vfs(), **original);
    if (!xattrs.ok()) co_return xattrs.err();
    permissions = {**original, kj::mv(*xattrs)};
    parent = doors_.back().directory;
    name = "in-" + std::to_string(directory_.vfs().past().origin((*original)->ino).value);
  }
  auto made = co_await make(parent, name);
  if (!made.ok()) co_return made.err();
  auto writer = kj::refcounted<InodeWriter>(directory_, *made, name);
  auto err = co_await writer->permit(kj::mv(permissions));
  if (err == Errno::OK) doors_.push_back({original ? (*original)->ino : InodeId(), *made});
  co_return err;
}

Task<Outcome<HeldInode>> Parking::behind(std::vector<HeldInode> ancestors) {
  // Each ancestor that may stop somebody gets a stand-in with its permissions.
  std::erase_if(ancestors, [](auto& one) { return (one->mode & 0111) == 0111 && !one->xattrs; });
  auto err = Errno::OK;
  if (doors_.empty()) err = co_await addDoor(std::nullopt);
  for (size_t depth = 1; err == Errno::OK && depth <= ancestors.size(); ++depth) {
    auto& original = ancestors[depth - 1];
    if (depth < doors_.size() && doors_[depth].original == original->ino) continue;
    while (doors_.size() > depth) doors_.pop_back();
    err = co_await addDoor(original);
  }
  if (err != Errno::OK) co_return err;
  co_return doors_[ancestors.size()].directory;
}

Task<Errno> Parking::remove() {
  return directory_.keepingMtime(directory_.inode(),
                                 [this]() -> kj::Promise<Errno> { return removeDirectories(); });
}

Task<Errno> Parking::removeDirectories() {
  auto& top = directory_.inode();
  for (auto* name : {&linksName_, &movedName_}) {
    auto place = co_await hold(directory_.tree().host(), directory_.vfs().lookup(top->ino, *name));
    if (place.err() == Errno::NO_ENT) continue;
    if (!place.ok()) co_return place.err();
    Spot spot{top, *name, *place};
    auto err = co_await purgeTree(directory_.tree(), spot);
    if (err != Errno::OK) co_return err;
  }
  co_return Errno::OK;
}

}  // namespace dfs
