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
  bool stays = false;  // in a finished plan: a directory of which only `entries` go
  std::vector<Removal> entries = {};
};

struct LinkGroup {
  // Names that can share an inode.
  InodeId quota;  // the nearest
  StoragePolicy policy;
  InodeId origin;  // the inode in the snapshot
  auto operator<=>(const LinkGroup&) const = default;  // NOLINT(modernize-use-nullptr)
};

struct RollbackStep {
  // An entry of the snapshot that is restored, or a directory on the way to changes.
  std::string name;
  bool isDirectory = false;
  bool restores = true;  // false: a directory whose own attributes are right, apart from times
  InodeId present = {};  // the directory that is reused, or the file that is replaced in one step
  LinkGroup group = {};
  Time created = {};
  std::optional<Removal> displaced = {};  // anything else that has its name, and goes first
  std::vector<RollbackStep> steps = {};
  std::vector<Removal> removals = {};  // its entries that the snapshot lacks
  AddedAccess added = {};              // of a reused directory: withheld while it has newer files
  bool keepsEntries = false;  // something stays below it that the snapshot lacks
};

struct RollbackPlan {
  std::optional<RollbackStep> top;                // none: there is nothing to do
  std::multimap<LinkGroup, InodeId> linkTargets;  // matching files that had several names
  bool complete = true;                           // the result will equal the snapshot
};

Task<Outcome<RollbackPlan>> planRollback(Tree& tree, HeldInode from, std::optional<HeldInode> to,
                                         std::optional<Time> taken, Descent& descent,
                                         TreeObserver& observer);
// taken: the snapshot's time, if known. What cannot be restored is noted in the descent, and the
// observer is told what is kept. NOT_DIR; kRedirected: `to` is another user's directory, and not
// empty, or an unrelated one with other users' files. QUOTA: the result would not fit.

}  // namespace dfs
