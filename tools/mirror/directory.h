#pragma once
// A directory on either side of a mirror, and the snapshots that mirroring takes of it (E6, E7).
//
// Thread: the loop's. Owner: the command; it outlives its promises, and the host outlives it.
// Errors: thrown as failCommand() does. It acts as root, once records() has shown that the user is
// an administrator.

#include "fuse-client/paths/snapshot_diff.h"
#include "fuse-client/paths/tree.h"
#include "fuse-client/vfs/offsite.h"
#include "fuse-client/vfs/snapshots.h"

namespace dfs {

void adaptForMirror(VfsOptions& options);  // REQUIRED of the Vfs on both sides

[[noreturn]] void failInMirror(const std::string& path, Errno err);

struct MirrorSettings {
  uint32_t everySec = 0, keep = 0;
  uint64_t bytesPerSec = 0;
};
MirrorSettings settingsOf(const MirrorInfo& record);
void applySettings(const MirrorSettings& settings, MirrorInfo& record);

std::string copyName(Time dataTime, bool isPartial = false);  // on the target; they age out
std::string baseSnapshotName(uint64_t mirror, Time now, std::optional<MirrorSettings> former);
// On the source; they are held. former: those that the source had as a mirror, for its demotion.
std::string divergedName(Time now);                      // held until a person removes it
inline constexpr const char* kProbeName = "mirror-tmp";  // the live tree, for a comparison
bool isCopyName(const std::string& name);
bool isPartialName(const std::string& name);  // of a copy that has marked files (gaps.h)
bool isSharedName(const std::string& name);  // of a copy or a base: another cluster may have it too
bool isDivergedName(const std::string& name);
std::optional<MirrorSettings> formerSettings(const std::vector<SnapshotInfo>& snapshots);
// The first that a name has.

class MirrorDirectory {
 public:
  MirrorDirectory(TreeHost& host, Caller user, HeldInode inode, std::string label)
      : root_(host, Caller()), user_(kj::mv(user)), inode_(kj::mv(inode)), label_(kj::mv(label)) {}

  Tree& tree() { return root_; }
  Vfs& vfs() { return root_.vfs(); }
  Env& env() { return root_.host().env(); }
  const Caller& user() const { return user_; }
  const HeldInode& inode() const { return inode_; }
  const std::string& label() const { return label_; }  // for messages
  DiffScope scope(uint64_t from, uint64_t to) const { return {inode_->ino, from, to, Caller()}; }

  struct Records {
    std::optional<MirrorInfo> mirror;  // if this directory is one
    Time now;
  };
  Task<Records> records();  // throws (denied) unless the user is an administrator

  Task<std::vector<SnapshotInfo>> snapshots();  // root's of this very directory, newest first
  Task<SnapshotInfo> take(std::string name, uint64_t identity = 0);  // a taken name gets a suffix
  Task<SnapshotInfo> takeHeld(std::string name, uint64_t identity = 0);
  Task<void> putOnHold(SnapshotInfo snapshot);
  bool isSound(const std::vector<SnapshotInfo>& among, uint64_t identity);
  // False: it predates a restore of the metadata, so it and the tree may have lost data (F13).
  Task<bool> differ(SnapshotInfo from, SnapshotInfo to, PathChangeVisitor tell);
  Task<HeldInode> enter(SnapshotInfo snapshot);
  Task<Errno> keepingMtime(HeldInode directory, kj::Function<kj::Promise<Errno>()> change);
  // For a change of its entries that the source has not made.
  Task<void> remove(SnapshotInfo snapshot);  // unless it is held or in use
  Task<void> removeBases(std::vector<SnapshotInfo> among, uint64_t mirror,
                         std::vector<uint64_t> except = {});
  // That mirror's, although they are held. except: ids.

 private:
  Tree root_;
  const Caller user_;
  const HeldInode inode_;
  const std::string label_;
};

std::optional<SnapshotInfo> withIdentity(const std::vector<SnapshotInfo>& snapshots,
                                         uint64_t identity);  // the first

}  // namespace dfs
