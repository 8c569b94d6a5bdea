#include "tools/csi/volume_directory.h"

#include "common/text/split.h"
#include "fuse-client/paths/directory_reader.h"
#include "tools/csi/ids.h"
#include "tools/csi/status.h"

namespace dfs::csi {

VolumeDirectory::VolumeDirectory(TreeHost& host, std::string path, uint64_t timeoutMs)
    // Volumes are writable by all, so other users of the cluster must not get to them.
    : tree_(host, Caller{.umask = 0077}),
      path_(kj::mv(path)),
      timeoutMs_(timeoutMs),
      attached_(host.vfs().attach().fork()) {}

Task<HeldInode> VolumeDirectory::open(std::string area) {
  auto late =
      tree_.host().env().clock.sleep(timeoutMs_).then([]() { check(Errno::IO, "connect"); });
  co_await attached().exclusiveJoin(kj::mv(late));
  auto path = path_ + "/" + area;
  auto found = co_await tree_.find(path);
  if (found.err() != Errno::NO_ENT) co_return checked(kj::mv(found), "open " + path);
  auto made = co_await tree_.makeDirectories(path);
  co_return checked(kj::mv(made), "create " + path);
}

Task<Spot> VolumeDirectory::locate(std::string area, std::string name) {
  auto directory = co_await open(kj::mv(area));
  auto spot = co_await tree_.spotIn(directory, name);
  co_return checked(kj::mv(spot), "look up " + name);
}

Task<std::vector<std::string>> VolumeDirectory::names(std::string area) {
  auto directory = co_await open(kj::mv(area));
  auto entries = co_await listDirectory(tree_, directory);
  check(entries.err(), "list " + path_);
  std::vector<std::string> all;
  for (auto& entry : *entries) all.push_back(entry.name);
  std::sort(all.begin(), all.end());
  co_return all;
}

Task<void> VolumeDirectory::move(Spot from, std::string area, std::string name) {
  auto to = co_await locate(kj::mv(area), kj::mv(name));
  auto err = co_await tree_.move(from, to, /*replace=*/false);
  check(err, "rename " + from.name);
}

Task<void> VolumeDirectory::sync(std::string area) {
  auto directory = co_await open(kj::mv(area));
  auto err = co_await tree_.sync(directory);
  check(err, "sync " + path_);
}

Task<std::vector<SnapshotInfo>> VolumeDirectory::snapshots(std::string_view prefix) {
  auto directory = co_await open();
  auto all = co_await tree_.vfs().snapshots().below(directory->ino, tree_.caller());
  check(all.err(), "list the snapshots");
  std::vector<SnapshotInfo> found;
  for (auto& snapshot : *all) {
    auto parts = split(snapshot.path, '/');
    bool isOfVolume = parts.size() == 1 || (parts.size() == 2 && parts[0] == kDeletedArea);
    if (!isOfVolume || snapshot.uid != 0 || !snapshot.name.starts_with(prefix)) continue;
    snapshot.name.erase(0, prefix.size());
    snapshot.path = idOfTemporaryName(parts.back());
    found.push_back(kj::mv(snapshot));
  }
  co_return found;
}

}  // namespace dfs::csi
