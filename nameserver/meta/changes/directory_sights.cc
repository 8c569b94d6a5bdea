#include "nameserver/meta/changes/directory_sights.h"

#include "nameserver/meta/changes/change_recorder.h"
#include "nameserver/meta/context.h"
#include "nameserver/meta/subtree.h"

namespace dfs {
namespace {

constexpr size_t kChangePathBytesMax = 32U << 10;

}  // namespace

std::optional<DirectoryState> DirectorySights::stateOf(InodeId directory) {
  ++work_;
  if (const auto* former = log_.formerly(directory, number_)) return *former;
  return meta::directoryStateOf(store_, directory);
}

bool DirectorySights::permits(const DirectoryState& state, uint32_t want) const {
  if (!viewer_.user) return true;
  const auto& user = *viewer_.user;
  return user.mayReadAnyway(state.guard) ||
         dfs::permits(
             state.guard, state.acl, user.uid, [&user](uint32_t gid) { return user.in(gid); },
             want);
}

DirectorySights::Sight DirectorySights::derive(InodeId directory, const DirectoryState& state,
                                               Sight above) {
  bool isHidden =
      viewer_.isRestricted && state.parent == kRootInode && state.name == meta::kGatewayStateName;
  bool isTop = directory == viewer_.top, isTree = viewer_.trees.contains(directory);
  Sight sight;
  sight.isInside = isTop || (above.isInside && !isHidden);
  sight.isInTree = isTree || above.isInTree;
  bool isWayOpen = isTop || above.isReachable || directory == viewer_.root;
  sight.isReachable = sight.isInside && isWayOpen && permits(state, meta::kMaySearch);
  sight.isListable = sight.isReachable && permits(state, meta::kMayRead) &&
                     (!viewer_.wantsPaths || isTree || above.isListable);
  if (!heedsPresent_ || viewer_.seesAll() || !sight.isReachable) return sight;
  if (store_.inode(directory).orDefault({}).nlink == 0) return sight;
  if (present_.get() == nullptr) {
    present_ = kj::heap<DirectorySights>(store_, log_, viewer_, false);
    present_->moveTo(UINT64_MAX);
  }
  auto today = present_->of(directory);
  sight.isReachable = today.isReachable;
  sight.isListable = sight.isListable && today.isListable;
  return sight;
}

DirectorySights::Sight DirectorySights::of(InodeId directory) {
  std::vector<std::pair<InodeId, DirectoryState>> way;
  Sight sight;
  for (auto at = directory; at; at = way.back().second.parent) {
    if (auto found = known_.find(at); found != known_.end()) {
      sight = found->second.sight;
      break;
    }
    auto state = stateOf(at);
    if (!state) break;
    way.emplace_back(at, kj::mv(*state));
  }
  for (auto step = way.rbegin(); step != way.rend(); ++step) {
    auto& [ino, state] = *step;
    sight = derive(ino, state, sight);
    known_[ino] = {sight, state.parent, kj::mv(state.name)};
  }
  return sight;
}

std::optional<std::string> DirectorySights::pathOf(InodeId directory) {
  of(directory);
  std::vector<const std::string*> names;
  size_t bytes = 0;
  for (auto at = directory; !viewer_.trees.contains(at); at = known_.at(at).parent) {
    bytes += names.emplace_back(&known_.at(at).name)->size() + 1;
    if (bytes > kChangePathBytesMax) return std::nullopt;
  }
  std::string path;
  for (auto name = names.rbegin(); name != names.rend(); ++name) path.append(**name).append("/");
  return path;
}

bool DirectorySights::isOnWayTo(InodeId directory, InodeId target, InodeId root) {
  of(target);
  for (auto at = known_.find(target); at != known_.end() && at->first != root;
       at = known_.find(at->second.parent)) {
    if (at->first == directory) return true;
  }
  return false;
}

}  // namespace dfs
