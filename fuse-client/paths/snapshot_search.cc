#include "fuse-client/paths/snapshot_search.h"

#include "common/text/split.h"

namespace dfs {
namespace {

void addIfNearby(NearbySnapshots& nearby, SnapshotInfo one, const std::string& wanted) {
  auto path = one.path.empty() ? "" : "/" + one.path;
  if ((path + "/").starts_with(wanted + "/")) {
    one.path = path.substr(wanted.size());
    nearby.below.emplace(one.id, one);
  }
  if (one.directoryRemoved && (wanted + "/").starts_with(path + "/")) {
    one.path = wanted.substr(path.size());
    nearby.removed.emplace(one.id, one);
  }
}

}  // namespace

std::optional<SnapshotInfo> NearbySnapshots::own(const std::string& name) const {
  std::optional<SnapshotInfo> best;
  for (auto& [id, one] : below) {
    if (one.name == name && one.path.empty() && (!best || best->directoryRemoved)) best = one;
  }
  return best;
}

Task<Outcome<NearbySnapshots>> findSnapshots(Tree& tree, std::string path) {
  // That of a removed directory is found from the ancestor that survived it, which may be any: the
  // path may have been created again since.
  NearbySnapshots nearby;
  auto names = split(path, '/');
  std::erase(names, ".");
  for (std::string rest;; names.pop_back()) {
    std::string ancestor = "/";
    for (auto& name : names) ancestor += name + "/";
    auto directory = co_await tree.find(ancestor);
    if (directory.ok()) {
      if (tree.isPast(**directory)) co_return Errno::RO_FS;
      auto err = co_await tree.may(**directory, kToSearch);
      if (err != Errno::OK) co_return err;
      auto found = co_await tree.vfs().snapshots().below((*directory)->ino, tree.caller());
      if (!found.ok()) co_return found.err();
      for (auto& one : *found) addIfNearby(nearby, one, rest);
    } else if (!leadsNowhere(directory.err())) {
      co_return directory.err();
    }
    if (names.empty() || names.back() == "..") co_return kj::mv(nearby);
    rest.insert(0, "/" + names.back());
  }
}

}  // namespace dfs
