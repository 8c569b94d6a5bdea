#pragma once
// Gaps are the files in which a mirror lacks the source's data (E13).
//
// Thread: the loop's. The directory outlives the promises.
// Invariant: a file that differs from the source's has a mark, which is an extended attribute. No
// step changes such a file's contents, because a step is a difference from contents that the file
// does not have.

#include "fuse-client/paths/loss_check.h"
#include "tools/mirror/directory.h"
#include "tools/mirror/inode_forms.h"

namespace dfs {

enum class GapKind {
  NONE,

  // Files of these kinds have a mark:
  OUTDATED,  // The file has earlier contents.
  MISSING,
  // The file has no contents. In a copy it is a dangling symbolic link, so that nobody can read it.

  // These have no mark, and are unreadable in the mirror's own cluster:
  LOST,
  UNAVAILABLE,
};

inline bool isMarked(GapKind kind) {
  return kind == GapKind::OUTDATED || kind == GapKind::MISSING;
}
std::string markValue(GapKind kind);  // REQUIRES: isMarked(kind).
Task<Outcome<GapKind>> readMark(Vfs& vfs, Attr inode);

struct MirrorGap {
  Spot spot;
  std::string path;  // "/a/b"
  GapKind kind;
};
using MirrorGaps = std::vector<MirrorGap>;

Task<MirrorGaps> findGaps(MirrorDirectory& directory, HeldInode top, bool mayHaveMarks);
// Returns one gap for each name, sorted by path. It walks the tree only if `mayHaveMarks` is set,
// or if the leader suspects a loss. Errors: thrown as failCommand() does.

}  // namespace dfs
