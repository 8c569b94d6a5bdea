#pragma once
// A directory on either side of a mirror, and the snapshots that mirroring takes of it (E6, E7).
//
// Thread: the loop's.
// Owner: the command. The object outlives its promises, and the host outlives it.
// Errors: thrown as failCommand() does.
// MirrorDirectory acts as root, once records() has shown that the user is an administrator.

#include "fuse-client/paths/snapshot_diff.h"
#include "fuse-client/paths/tree.h"
#include "fuse-client/vfs/offsite.h"
#include "fuse-client/vfs/snapshots.h"

namespace dfs {

void adaptForMirror(VfsOptions& options);
// The Vfs on both sides must be created with options adapted by this.

[[noreturn]] void failInMirror(const std::string& path, Errno err);

struct MirrorSettings {
  uint32_t everySec = 0, keep = 0;
  uint64_t bytesPerSec = 0;
};
MirrorSettings settingsOf(const MirrorInfo& record);
void applySettings(const MirrorSettings& settings, MirrorInfo& record);

std::string copyName(Time dataTime, bool isPartial = false);
// Returns the name of a copy, a snapshot on the receiver. Copies age out.

std::string baseSnapshotName(uint64_t mirror, Time now, std::optional<MirrorSettings> former);
// Returns the name of a base, a held snapshot on the source. `former` has the settings that the
// source had as a mirror, which it gets back when it is demoted.

std::string divergedName(Time now);
// Returns the name of a snapshot of diverged contents, which is held until a person removes it.

inline constexpr const char* kProbeName = "mirror-tmp";
// The name of a temporary snapshot of the live tree, for a comparison.

bool isCopyName(const std::string& name);
bool isPartialName(const std::string& name);  // True for a copy that has marked files (gaps.h).
bool isSharedName(const std::string& name);
// True for a copy or a base, which another cluster may have too.

bool isDivergedName(const std::string& name);
std::optional<MirrorSettings> formerSettings(const std::vector<SnapshotInfo>& snapshots);
// Returns the settings in the first snapshot name that has any (see baseSnapshotName()).

class MirrorDirectory {
 public:
  MirrorDirectory(TreeHost& host, Caller user, HeldInode inode, std::string label)
      : root_(host, Caller()), user_(kj::mv(user)), inode_(kj::mv(inode)), label_(kj::mv(label)) {}

  Tree& tree() { return root_; }
  Vfs& vfs() { return root_.vfs(); }
  Env& env() { return root_.host().env(); }
  const Caller& user() const { return user_; }
  const HeldInode& inode() const { return inode_; }
  const std::string& label() const { return label_; }  // For messages.
  DiffScope scope(uint64_t from, uint64_t to) const { return {inode_->ino, from, to, Caller()}; }

  struct Records {
    std::optional<MirrorInfo> mirror;  // Set if this directory is a mirror.
    Time now;
  };
  Task<Records> records();  // Throws (denied) unless the user is an administrator.

  Task<std::vector<SnapshotInfo>> snapshots();
  // Returns root's snapshots of this very directory, newest first.

  Task<SnapshotInfo> take(std::string name, uint64_t identity = 0);
  // A name that is taken gets a suffix.

  Task<SnapshotInfo> takeHeld(std::string name, uint64_t identity = 0);
  Task<void> putOnHold(SnapshotInfo snapshot);
  bool isSound(const std::vector<SnapshotInfo>& among, uint64_t identity);
  // Returns false if the snapshot of that identity predates a restore of the metadata, so that it
  // and the tree may have lost data (F13).

  Task<bool> differ(SnapshotInfo from, SnapshotInfo to, PathChangeVisitor tell);
  Task<HeldInode> enter(SnapshotInfo snapshot);
  Task<Errno> keepingMtime(HeldInode directory, kj::Function<kj::Promise<Errno>()> change);
  // Runs `change`, and then restores the directory's mtime. Use it for a change of the entries that
  // the source has not made.

  Task<void> remove(SnapshotInfo snapshot);  // Leaves a snapshot that is held or in use.
  Task<void> removeBases(std::vector<SnapshotInfo> among, uint64_t mirror,
                         std::vector<uint64_t> except = {});
  // Removes the bases of that mirror, although they are held, apart from the ids in `except`.

 private:
  Tree root_;
  const Caller user_;
  const HeldInode inode_;
  const std::string label_;
};

std::optional<SnapshotInfo> withIdentity(const std::vector<SnapshotInfo>& snapshots,
                                         uint64_t identity);
// Returns the first copy or base that has this identity.

}  // namespace dfs
