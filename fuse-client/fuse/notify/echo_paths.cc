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
