#include "tools/mirror/moved_files.h"

#include "fuse-client/paths/policy_border.h"
#include "tools/mirror/tree_walk.h"

namespace dfs {

void MovedFiles::add(const HeldInode& parent, const std::string& name) {
  constexpr size_t kNamesMax = 100'000;  // bounds the memory
  if (hasAll_ || ++count_ > kNamesMax) return addAll();
  moved_.try_emplace(parent->ino, Names{parent, {}}).first->second.names.push_back(name);
}

void MovedFiles::addAll() {
  hasAll_ = true;
  moved_.clear();
}

void MovedFiles::addReused() {
  hasReused_ = true;
  addAll();
}

Task<Outcome<bool>> MovedFiles::mayBeMisplaced() {
  if (!hasAll_ && moved_.empty()) co_return false;
  auto top = directory_.inode()->ino;
  auto within = co_await ownPoliciesWithin(directory_.tree(), top);
  if (!within.ok()) co_return within.err();
  bool hasBorders = within->size() > within->count(top);
  if (hasBorders || !hasReused_) co_return hasBorders;
  auto nearest = co_await directory_.vfs().policies().nearest(top);
  if (!nearest.ok()) co_return nearest.err();
  co_return !nearest->policy.isDefault();
}

Task<Errno> MovedFiles::convertFile(HeldInode file) {
  if (!file.isFile() || file->size == 0) co_return Errno::OK;
  auto& policies = directory_.vfs().policies();
  auto placement = co_await policies.placement(file->ino);
  if (!placement.ok() || placement->misplacedBytes == 0) co_return placement.err();
  auto turn = co_await converting_.alone();  // a whole page of files is visited at once
  for (std::optional<uint64_t> offset = 0; offset;) {
    auto step = co_await policies.convert(file->ino, *offset, keeper_->handle());
    if (step.err() == Errno::NO_SPACE || step.err() == Errno::AGAIN) break;
    if (!step.ok()) co_return step.err();
    offset = step->next;
  }
  co_return Errno::OK;
}

Task<Errno> MovedFiles::convertTree(HeldInode top) {
  if (!top.isDirectory()) co_return co_await convertFile(top);
  auto visit = [this](const Spot& spot, const std::string&) { return convertFile(*spot.inode); };
  co_return co_await visitAllBelow(directory_.tree(), top, visit);
}

Task<Errno> MovedFiles::convert() {
  auto isNeeded = co_await mayBeMisplaced();
  if (!isNeeded.ok() || !*isNeeded) co_return isNeeded.err();
  auto& tree = directory_.tree();
  auto top = directory_.inode();
  // It need not outlast a metadata backup: the last copy's snapshot has the older blocks too.
  auto keeper = co_await tree.create(top, "", 0600);
  if (!keeper.ok()) co_return keeper.err();
  keeper_.emplace(kj::mv(*keeper));
  KJ_DEFER(keeper_.reset());
  if (hasAll_) co_return co_await convertTree(top);
  for (auto& one : moved_) {
    for (auto& name : one.second.names) {
      auto found = co_await hold(tree.host(), tree.vfs().lookup(one.first, name));
      auto err = found.err();
      if (found.ok()) err = co_await convertTree(*found);
      if (err != Errno::OK) co_return err;
    }
  }
  co_return Errno::OK;
}

}  // namespace dfs
