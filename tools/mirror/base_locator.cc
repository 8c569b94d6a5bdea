#include "tools/mirror/base_locator.h"

#include "common/text/split.h"
#include "fuse-client/vfs/past.h"

namespace dfs {

Task<Errno> BaseLocator::locate(bool fromTop, std::string path) {
  live_.reset();
  auto depth = fromTop ? 0 : steps_.size();
  for (auto& name : split(path, '/')) {
    if (depth == steps_.size() || steps_[depth].name != name) {
      while (steps_.size() > depth) steps_.pop_back();
      auto found = co_await lookUp(name);
      if (!found.ok()) co_return found.err();
      steps_.push_back({name, *found});
    }
    ++depth;
  }
  while (steps_.size() > depth) steps_.pop_back();
  co_return Errno::OK;
}

Task<Outcome<HeldInode>> BaseLocator::lookUp(std::string name) {
  if (!base_) co_return Errno::NO_ENT;
  auto& parent = steps_.empty() ? *base_ : steps_.back().inode;
  if (!parent.isDirectory()) co_return Errno::NOT_DIR;
  co_return co_await hold(directory_.tree().host(), directory_.vfs().lookup(parent->ino, name));
}

InodeId BaseLocator::ino() const {
  return steps_.empty() ? directory_.inode()->ino
                        : directory_.vfs().past().origin(steps_.back().inode->ino);
}

std::string BaseLocator::path() const {
  auto path = directory_.label();
  for (size_t i = 0; i < steps_.size() && path.size() < kTargetBytesMax; ++i)
    path += "/" + steps_[i].name;
  return path;
}

Task<Outcome<HeldInode>> BaseLocator::live() {
  if (live_) co_return *live_;
  auto found = co_await hold(directory_.tree().host(), directory_.vfs().lookup(ino(), "."));
  if (found.ok()) live_ = *found;
  co_return kj::mv(found);
}

std::vector<HeldInode> BaseLocator::trail() const {
  std::vector<HeldInode> inodes;
  inodes.reserve(steps_.size());
  for (auto& step : steps_) inodes.push_back(step.inode);
  return inodes;
}

Task<Outcome<HeldInode>> BaseLocator::file(std::string path) {
  auto err = co_await locate(true, kj::mv(path));
  if (err != Errno::OK) co_return err;
  if (steps_.empty() || !steps_.back().inode.isFile()) co_return Errno::INVAL;
  co_return steps_.back().inode;
}

Task<Outcome<InodeId>> BaseLocator::entry(std::string name) {
  auto found = co_await lookUp(kj::mv(name));
  if (!found.ok()) co_return found.err();
  co_return directory_.vfs().past().origin((*found)->ino);
}

}  // namespace dfs
