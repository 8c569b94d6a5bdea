#pragma once
// Implements Snapshots by calls to the name server.
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/history/diff_client.h"
#include "fuse-client/history/past_tree.h"
#include "fuse-client/vfs/soft_timeout.h"

namespace dfs {

Task<Outcome<std::vector<SnapshotInfo>>> askSnapshots(MetadataClient& metadata, InodeId directory,
                                                      std::optional<Caller> below);
// Works like Snapshots::below() if a caller is given, and otherwise like Snapshots::visibleIn().

KeepRule fromWire(schema::SetKeeping::Reader from);
DirectorySettings fromWire(schema::DirectorySettings::Reader from);

class SnapshotClient final : public Snapshots {
 public:
  SnapshotClient(Env& env, MetadataClient& metadata, PastTree& tree, SoftTimeout soft,
                 bool readOnly)
      : env_(env), metadata_(metadata), tree_(tree), soft_(soft), readOnly_(readOnly) {}
  KJ_DISALLOW_COPY(SnapshotClient);

  kj::Promise<Outcome<SnapshotInfo>> create(InodeId directory, std::string name, Caller caller,
                                            uint64_t identity) override;
  kj::Promise<Errno> remove(uint64_t id, Caller caller, bool force) override;
  kj::Promise<Errno> setHold(uint64_t id, bool onHold, Caller caller) override;
  kj::Own<SnapshotPin> newPin(InodeId inSnapshot, Caller caller, InodeId rollsBack) override;
  kj::Promise<Outcome<bool>> sharesAllBlocks(InodeId inSnapshot, InodeId file) override {
    return soft_(compareRows(inSnapshot, file));
  }
  kj::Promise<Outcome<DirectorySettings>> settingsOf(InodeId directory, Time created,
                                                     InodeId root) override;
  kj::Promise<Outcome<std::vector<SnapshotInfo>>> visibleIn(InodeId directory) override;
  kj::Promise<Outcome<std::vector<SnapshotInfo>>> below(InodeId directory, Caller caller) override;
  kj::Promise<Outcome<Attr>> enter(SnapshotInfo snapshot) override;
  kj::Promise<Outcome<Attr>> lookupIn(uint64_t id, InodeId directory, std::string name) override {
    return soft_(tree_.lookupIn(id, directory, kj::mv(name)));
  }
  kj::Promise<Outcome<DiffPage>> diff(DiffScope scope, DiffPart part, InodeId ino,
                                      DiffCursor cursor) override {
    return soft_(askDiff(metadata_, kj::mv(scope), part, ino, cursor));
  }
  kj::Promise<Outcome<std::vector<SnapshotSchedule>>> schedules(InodeId directory) override;
  kj::Promise<Errno> schedule(InodeId directory, SnapshotSchedule schedule, Caller caller) override;

 private:
  class Pin;
  using Changed = Outcome<capnp::Response<schema::Session::ChangeSnapshotsResults>>;
  using Fill = kj::Function<void(schema::SnapshotChange::Builder)>;
  Task<Outcome<SnapshotInfo>> change(InodeId directory, Caller caller, Fill fill);
  Task<Changed> send(InodeId directory, Caller caller, Fill fill, InodeId rollsBack = {});
  // Unlike change(), this also works on a read-only mount.

  Task<Outcome<bool>> compareRows(InodeId inSnapshot, InodeId file);

  Env& env_;
  MetadataClient& metadata_;
  PastTree& tree_;
  const SoftTimeout soft_;
  const bool readOnly_;
};

}  // namespace dfs
