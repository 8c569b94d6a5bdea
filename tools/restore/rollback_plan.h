#pragma once
// Compares a directory with a snapshot, and decides what a rollback changes. It changes nothing.
//
// Thread: the loop's. Tree, descent and observer outlive the promise. Memory grows with the number
// of differences and of files with hard links.
// Invariants:
//   1. The plan has only what the user is permitted to do.
//   2. It neither removes nor replaces another user's file that this user cannot read.
//   3. If a part of the snapshot cannot be restored, whatever might be that part under another name
//      stays too.
//   4. Root does not remove a directory that was elsewhere when the snapshot was taken, unless it
//      belongs to the owner of the tree.

#include "common/base/storage_policy.h"
#include "fuse-client/paths/descent.h"
#include "fuse-client/paths/rights.h"

#include <map>

namespace dfs {

struct Removal {
  std::string name;
  InodeId ino;
  bool isDirectory = false;
  bool isOthers = false;
  bool predatesSnapshot = false;
  bool stays = false;
  // In a finished plan, this marks a directory of which only `entries` are removed.

  std::vector<Removal> entries = {};
};

struct LinkGroup {
  // Identifies a group of names that can share an inode.
  InodeId quota;  // The nearest directory with a quota.
  StoragePolicy policy;
  InodeId origin;                                      // The inode in the snapshot.
  auto operator<=>(const LinkGroup&) const = default;  // NOLINT(modernize-use-nullptr)
};

struct RollbackStep {
  // An entry of the snapshot that is restored, or a directory on the way to changes.
  std::string name;
  bool isDirectory = false;
  bool restores = true;  // False for a directory whose own attributes are right, apart from times.
  InodeId present = {};  // The directory that is reused, or the file that is replaced in one step.
  LinkGroup group = {};
  Time created = {};
  std::optional<Removal> displaced = {};
  // Any other entry that has this name. It is removed first.

  std::vector<RollbackStep> steps = {};
  std::vector<Removal> removals = {};  // The directory's entries that the snapshot lacks.
  AddedAccess added = {};
  // The access that the rollback adds to a reused directory. It is withheld while the directory has
  // newer files.

  bool keepsEntries = false;  // Something that the snapshot lacks stays below the directory.
};

struct RollbackPlan {
  std::optional<RollbackStep> top;  // Not set if there is nothing to do.
  std::multimap<LinkGroup, InodeId> linkTargets;
  // The existing files that match the snapshot, and had several names in it.

  bool complete = true;  // The result will equal the snapshot.
};

Task<Outcome<RollbackPlan>> planRollback(Tree& tree, HeldInode from, std::optional<HeldInode> to,
                                         std::optional<Time> taken, Descent& descent,
                                         TreeObserver& observer);
// `taken` is the snapshot's time, if known. What cannot be restored is noted in `descent`, and the
// observer is told what is kept. Fails with NOT_DIR unless `from` and `to` are directories. Fails
// with kRedirected if `to` is another user's directory and not empty, or is an unrelated directory
// with other users' files. Fails with QUOTA if the result would not fit.

}  // namespace dfs
