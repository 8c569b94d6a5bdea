#include "tools/csi/volumes.h"

#include "fuse-client/vfs/quotas.h"
#include "tools/csi/ids.h"
#include "tools/csi/status.h"
#include "tools/restore/snapshot_restore.h"

namespace dfs::csi {
namespace {

constexpr const char* kSourceXattr = "trusted.dfs.csi.source";  // only privileged pods reach it

}  // namespace

Task<std::optional<Volume>> Volumes::find(std::string id) {
  if (!isId(id)) co_return std::nullopt;
  auto spot = co_await directory_.locate("", id);
  if (!spot.inode || !spot.inode->isDirectory()) co_return std::nullopt;
  auto root = *spot.inode;
  auto source = co_await tree_.vfs().getxattr(root->ino, kSourceXattr);
  if (source.err() == Errno::NO_DATA) co_return std::nullopt;
  check(source.err(), "read volume " + id);
  auto usage = co_await tree_.vfs().quotas().usage(root->ino, Quotas::Freshness::COMMITTED);
  check(usage.err(), "read the quota of volume " + id);
  co_return Volume{root, usage->limit, asString(*source)};
}

Task<Volume> Volumes::get(std::string id) {
  auto volume = co_await find(id);
  if (!volume) fail(grpc::NOT_FOUND, "there is no volume " + id);
  co_return *volume;
}

Task<void> Volumes::remove(std::string id) {
  KJ_DEFER(sweeper_.wake());
  auto volume = co_await find(id);
  if (volume) {
    auto spot = co_await directory_.locate("", id);
    co_await directory_.move(spot, kDeletedArea, temporaryName(id));
    KJ_LOG(INFO, "volume deleted", id.c_str());
  }
  co_await directory_.sync();  // also for an earlier call that timed out here
}

Task<void> Volumes::create(VolumeSpec spec) {
  auto target = co_await directory_.locate("", spec.id);
  if (target.inode) fail(grpc::ALREADY_EXISTS, spec.id + " exists, and is no volume");
  auto name = temporaryName(spec.id);
  auto protection = sweeper_.protect(name);
  auto spot = co_await directory_.locate(kNewArea, name);
  auto made = co_await tree_.makeDirectory(spot);
  spot.inode = checked(kj::mv(made), "create the volume");
  co_await applyPolicy(tree_, (*spot.inode)->ino, spec.policy);
  if (spec.fromVolume) {
    auto snapshot = co_await takeSnapshot(*spec.fromVolume, std::string(kClonePrefix) + name);
    co_await makeCopy(spot, snapshot, kClonePrefix);
  } else if (spec.fromSnapshot) {
    co_await makeCopy(spot, *spec.fromSnapshot, kSnapshotPrefix);
  } else {
    co_await setOwnerAndMode(*spot.inode, spec);
  }
  spot = co_await directory_.locate(kNewArea, name);
  if (!spot.inode) fail(grpc::ABORTED, "another controller has removed the unfinished volume");
  auto root = *spot.inode;
  auto err =
      co_await tree_.vfs().setxattr(root->ino, kSourceXattr, kj::heapArray(asBytes(spec.source)),
                                    Vfs::Replace::EITHER, tree_.caller());
  if (err == Errno::OK) err = co_await tree_.sync(root);
  check(err, "mark the volume");
  co_await setLimit(root, spec.limit);  // after the copy: a full source may be above its quota
  co_await directory_.move(spot, "", spec.id);
  co_await directory_.sync();
  KJ_LOG(INFO, "volume created", spec.id.c_str(), spec.limit.bytes, spec.source.c_str());
}

Task<void> Volumes::setOwnerAndMode(HeldInode root, VolumeSpec spec) {
  SetAttr set{.mode = true,
              .uid = true,
              .gid = true,
              .to = {.mode = spec.mode, .uid = spec.uid, .gid = spec.gid}};
  auto changed = co_await tree_.vfs().setattr(root->ino, set, nullptr, tree_.caller());
  check(changed.err(), "set the owner and mode of the volume");
}

Task<void> Volumes::makeCopy(Spot spot, SnapshotInfo snapshot, std::string_view prefix) {
  auto from = co_await hold(tree_.host(), tree_.vfs().snapshots().enter(snapshot));
  check(from.err(), "open the snapshot");
  TreeObserver silent;
  auto err = co_await restoreSnapshot(tree_, *from, kj::mv(spot), silent);
  check(err, "copy the snapshot");
  // A snapshot that was removed during the copy may have looked like one with fewer files.
  auto all = co_await directory_.snapshots(prefix);
  if (std::none_of(all.begin(), all.end(), [&](auto& other) { return other.id == snapshot.id; })) {
    fail(grpc::ABORTED, "the snapshot was removed while it was copied");
  }
}

Task<void> Volumes::setLimit(HeldInode root, Usage limit) {
  auto err = co_await tree_.vfs().quotas().set(root->ino, limit, tree_.caller());
  check(err, "set the quota");
}

Task<SnapshotInfo> Volumes::takeSnapshot(HeldInode root, std::string name) {
  auto snapshot = co_await tree_.vfs().snapshots().create(root->ino, kj::mv(name), tree_.caller());
  co_return checked(kj::mv(snapshot), "take a snapshot");
}

}  // namespace dfs::csi
