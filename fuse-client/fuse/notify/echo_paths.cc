#include "fuse-client/fuse/notify/echo_paths.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kEchoDepthMax = 4096;  // the kernel's names may be outdated, and form a cycle
constexpr uint32_t kForgetWaitMs = 5;   // the kernel has queued its FORGET already, if there is one

}  // namespace

EchoPath EchoPaths::hidden(std::string name, uint64_t node) {
  return {{FUSE_ROOT_ID, std::string(kNameBytesMax + 1, '.'), kHiddenDirectory},
          {kHiddenDirectory, kj::mv(name), node}};
}

std::optional<EchoPath> EchoPaths::toDirectory(uint64_t node) const {
  const auto& places = ops_.places();
  EchoPath path;
  while (node != FUSE_ROOT_ID) {
    const auto* place = places.placeOf(node);
    if (place == nullptr || place->first == 0 || path.size() == kEchoDepthMax) return std::nullopt;
    if (isGhost(place->first) || nodeAt(place->first, place->second) != node) {
      auto start = alias(node);
      path.insert(path.end(), start.rbegin(), start.rend());
      break;
    }
    path.push_back({place->first, place->second, node});
    node = place->first;
  }
  std::ranges::reverse(path);
  return path;
}

uint64_t EchoPaths::nodeAt(uint64_t parent, const std::string& name) const {
  auto ino = kernel_.inodeAt({ops_.inode(parent), name});
  auto directory = ops_.places().nodeIn({parent, name});
  return directory != 0 && (!ino || ino == inodeOfNode(directory)) ? directory : ino.value;
}

std::optional<EchoPath> EchoPaths::toEntry(uint64_t parent, const std::string& name,
                                           uint64_t node) const {
  auto path = toDirectory(parent);
  if (path) path->push_back({parent, name, node});
  return path;
}

Task<bool> EchoPaths::prune(uint64_t node) {
  if (canPrune_) canPrune_ = co_await thread_.prune(node);
  auto isKnown = [&]() {
    return ops_.places().placeOf(node) != nullptr ||
           (node == inodeOfNode(node).value && kernel_.isInUse(ops_.inode(node)));
  };
  for (uint32_t ms = 0; canPrune_ && ms < kForgetWaitMs && isKnown(); ++ms)
    co_await timer_.afterDelay(1 * kj::MILLISECONDS);
  co_return !isKnown();
}

Task<bool> EchoPaths::isInMount(InodeId directory) {
  auto self = co_await vfs_.lookup(directory, ".");
  if (self.ok()) vfs_.forget(directory, 1);
  co_return self.err() != Errno::STALE&& self.err() != Errno::NO_ENT;
}

Task<std::string> EchoPaths::nameIn(InodeId parent, InodeId directory) {
  constexpr uint32_t kEntriesPerPage = 1024;
  auto handle = co_await vfs_.opendir(parent);
  if (!handle.ok()) co_return "";
  KJ_DEFER(vfs_.releasedir(*handle));
  for (uint64_t cookie = 0;;) {
    auto page = co_await vfs_.readdir(parent, *handle, cookie, kEntriesPerPage, false);
    if (!page.ok() || page->empty()) co_return "";
    for (auto& entry : *page) {
      if (entry.ino == directory) co_return entry.name;
    }
    cookie = page->back().cookie;
  }
}

Task<bool> EchoPaths::introduce(InodeId directory, size_t depth) {
  auto& places = ops_.places();
  auto isKnown = [&]() {
    return directory == vfs_.root() || places.placeOf(places.nodeOf(directory)) != nullptr;
  };
  if (!directory || isKnown() || depth == kEchoDepthMax) co_return directory&& isKnown();
  auto self = co_await vfs_.lookup(directory, ".");
  if (!self.ok()) co_return false;
  bool isKept = false;
  KJ_DEFER(if (!isKept) vfs_.forget(directory, 1));
  auto parent = co_await vfs_.lookup(directory, "..");
  if (!parent.ok()) co_return false;
  KJ_DEFER(vfs_.forget(parent->ino, 1));
  auto name = co_await nameIn(parent->ino, directory);
  EntryName entry{parent->ino, kj::mv(name)};
  bool hasPath = co_await introduce(parent->ino, depth + 1);
  if (!hasPath || isKnown()) co_return isKnown();
  auto above = parent->ino == vfs_.root() ? FUSE_ROOT_ID : places.nodeOf(parent->ino);
  if (entry.name.empty() || vfs_.isSnapName(entry.name) || nodeAt(above, entry.name) != 0)
    co_return false;
  places.told(introduced_.emplace_back(places.nodeOf(directory)), {above, entry.name});
  kernel_.moved(directory, entry, entry);
  isKept = true;
  co_return true;
}

void EchoPaths::endIntroductions() {
  for (auto node : std::exchange(introduced_, {})) ops_.forget(node, 1);
}

Task<std::optional<EchoPath>> EchoPaths::claim(uint64_t parent, std::string name, InodeId subject) {
  EntryName entry{ops_.inode(parent), name};
  // History is not in the kernel's map of names.
  if (vfs_.isSnapName(name) || vfs_.dependsOnCaller(entry.directory) ||
      kernel_.mayHaveUnknownNames(subject))
    co_return std::nullopt;
  replies_.guardName(parent, name);
  auto node = nodeAt(parent, name);
  auto outdated = inodeOfNode(node);
  if (node != 0) {
    auto isTrue = co_await kernel_.isNameOf(entry, outdated);
    if (isTrue.err() == Errno::BUSY) replies_.postpone();
    if (!isTrue.ok()) co_return std::nullopt;
    if (*isTrue) {
      bool isDropped = co_await prune(node);
      if (!isDropped) co_return std::nullopt;
    }
  }
  auto path = toEntry(parent, name, 0);
  if (path) path->back().outdated = outdated;
  co_return kj::mv(path);
}

}  // namespace dfs
