#include "fuse-client/fuse/notify/watch_table.h"

#include "fuse-client/vfs/old_xattrs.h"

#include <sys/inotify.h>

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kToldNodesMax = 65'536;
constexpr auto kToldLasts =
    1500 * kj::MILLISECONDS;  // the kernel's timeout, and a thread that runs late
constexpr auto kWatchLingers = 10 * kj::SECONDS;  // some programs add theirs again for each event
constexpr size_t kExactSubscriptionMax = 512;     // beyond that it names whole trees
constexpr size_t kKernelDepthMax = 4096;

std::array<InodeId, 4> inodesOf(const Change& change) {
  return {change.subject.ino, change.other.ino, change.place.directory, change.from.directory};
}

size_t sizeOf(const ChangeQuery& query) {
  return query.trees.size() + query.directories.size() + query.files.size() +
         query.ancestors.size();
}

}  // namespace

// --- finding watches ---

void WatchTable::attributesTold(uint64_t node, kj::TimePoint now) {
  if (told_.size() >= kToldNodesMax && !told_.contains(node)) {
    isToldComplete_ = false;
    return;
  }
  told_.try_emplace(node, Told{now, now}).first->second.last = now;
}

bool WatchTable::update(const WatchMasks& found, const ScanStart& previous, kj::TimePoint began) {
  bool hasNew = false;
  for (auto [node, mask] : found) {
    if (isOldInode(inodeOf(node))) continue;  // history does not change
    auto& watch = watches_[node];
    watch.lastFound = began;
    for (auto& one : watch.interests) mask &= ~one.mask;
    if (mask == 0) continue;
    auto told = told_.find(node);
    bool isKnown =
        isToldComplete_ && told != told_.end() && previous.at != kj::origin<kj::TimePoint>();
    watch.interests.push_back({mask, previous.position,
                               isKnown ? std::max(told->second.first, previous.at) : previous.at});
    hasNew = true;
  }
  auto gone = std::erase_if(watches_, [&](auto& one) {
    return one.second.lastFound + kWatchLingers < began || !kernel_.isInUse(inodeOf(one.first));
  });
  std::erase_if(told_, [began](auto& one) { return one.second.last + kToldLasts < began; });
  isToldComplete_ = isToldComplete_ || told_.empty();
  if (hasNew || gone != 0 || watches_.size() <= kExactSubscriptionMax) findAncestors();
  return hasNew;
}

bool WatchTable::setTrees(const std::vector<InodeId>& trees) {
  return std::exchange(trees_, trees) != trees;
}

std::vector<uint64_t> WatchTable::above(uint64_t node) const {
  std::vector<uint64_t> nodes;
  for (const auto* place = places_.placeOf(node);
       place != nullptr && nodes.size() < kKernelDepthMax; place = places_.placeOf(place->first)) {
    if (isDirectory(place->first)) nodes.push_back(place->first);
  }
  return nodes;
}

void WatchTable::findAncestors() {
  ChangeQuery exact, wide;
  ancestors_.clear();
  for (auto& [node, watch] : watches_) {
    auto ino = inodeOf(node);
    if (!isDirectory(node)) {
      exact.files.push_back(ino);
      continue;
    }
    exact.directories.push_back(ino);
    ancestors_.insert(ino);
    const auto* place = places_.placeOf(node);
    if (place != nullptr && watches_.contains(place->first)) continue;
    wide.trees.push_back(ino);
    for (auto one : above(node)) {
      if (!watches_.contains(one) && ancestors_.insert(inodeOf(one)).second)
        exact.ancestors.push_back(inodeOf(one));
    }
  }
  wide.files = exact.files;
  wide.ancestors = exact.ancestors;
  exact_ = kj::mv(exact);
  wide_ = kj::mv(wide);
}

void WatchTable::subscribe(ChangeQuery& query, bool wholeTrees) const {
  const auto& wanted = wholeTrees || sizeOf(exact_) > kExactSubscriptionMax ? wide_ : exact_;
  if (sizeOf(wanted) + trees_.size() > kSubscribedMax) {
    query.trees = {root_};
    return;
  }
  query.trees = wanted.trees;
  query.trees.insert(query.trees.end(), trees_.begin(), trees_.end());
  query.directories = wanted.directories;
  query.files = wanted.files;
  query.ancestors = wanted.ancestors;
}

// --- using them ---

std::vector<uint64_t> WatchTable::nodesOf(InodeId ino) const {
  if (ino == root_) return {kRootNode};
  if (!ino || !kernel_.isInUse(ino)) return {};
  auto nodes = places_.laterNodesOf(ino);
  if (nodes.empty() || places_.placeOf(ino.value) != nullptr) nodes.push_back(ino.value);
  return nodes;
}

uint32_t WatchTable::maskOf(uint64_t node, const ChangeStamp& stamp) const {
  if (!trees_.empty() && (!stamp.next || *stamp.next > treesServedUpTo_)) return IN_ALL_EVENTS;
  auto watch = watches_.find(node);
  if (watch == watches_.end()) return 0;
  uint32_t mask = 0;
  for (auto& one : watch->second.interests) {
    if (!stamp.next || (*stamp.next > one.servedUpTo && stamp.latest >= one.since))
      mask |= one.mask;
  }
  return mask;
}

bool WatchTable::concerns(const Change& change, const ChangeStamp& stamp) const {
  // In a tree, the kernel may yet learn of the directory from an earlier change.
  if (!trees_.empty() || (change.hasTwoPlaces() && leadsToWatch(change.subject.ino))) return true;
  return std::ranges::any_of(inodesOf(change), [&](InodeId ino) {
    return std::ranges::any_of(nodesOf(ino),
                               [&](uint64_t node) { return maskOf(node, stamp) != 0; });
  });
}

void WatchTable::served(const Change& change, const ChangeStamp& stamp) {
  if (!stamp.next) return;
  treesServedUpTo_ = std::max(treesServedUpTo_, *stamp.next);
  for (auto ino : inodesOf(change)) {
    for (auto node : nodesOf(ino)) {
      auto watch = watches_.find(node);
      if (watch == watches_.end()) continue;
      for (auto& one : watch->second.interests)
        one.servedUpTo = std::max(one.servedUpTo, *stamp.next);
    }
  }
}

void WatchTable::startAgain() {
  treesServedUpTo_ = {};
  for (auto& [node, watch] : watches_) {
    for (auto& one : watch.interests) one.servedUpTo = {};
  }
}

std::vector<uint64_t> WatchTable::watchedNodes() const {
  std::vector<uint64_t> nodes;
  nodes.reserve(watches_.size());
  for (const auto& [node, watch] : watches_) nodes.push_back(node);
  if (trees_.empty()) return nodes;
  auto isTree = [this](uint64_t node) { return std::ranges::count(trees_, inodeOf(node)) != 0; };
  auto known = places_.nodes();
  known.push_back(kRootNode);
  for (auto node : known) {
    if (!watches_.contains(node) && (isTree(node) || std::ranges::any_of(above(node), isTree)))
      nodes.push_back(node);
  }
  return nodes;
}

}  // namespace dfs
