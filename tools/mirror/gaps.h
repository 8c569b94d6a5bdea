#pragma once
// The files in which a mirror lacks the source's data (E13).
//
// Thread: the loop's. The directory outlives the promises.
// Invariant: a file that differs from the source's has a mark, an extended attribute. No step changes
// its contents, because a step is a difference from contents that it does not have.

#include "fuse-client/paths/loss_check.h"
#include "tools/mirror/directory.h"
#include "tools/mirror/inode_forms.h"

namespace dfs {

enum class GapKind {
  NONE,
  // With a mark:
  OUTDATED,  // it has earlier contents
  MISSING,   // it has none. In a copy it is a dangling symbolic link, so that nobody can read it
  // Without one, in the mirror's own cluster:
  LOST,
  UNAVAILABLE,
};

inline bool isMarked(GapKind kind) {
  return kind == GapKind::OUTDATED || kind == GapKind::MISSING;
}
std::string markValue(GapKind kind);  // REQUIRES: isMarked()
Task<Outcome<GapKind>> readMark(Vfs& vfs, Attr inode);

struct MirrorGap {
  Spot spot;
  std::string path;  // "/a/b"
  GapKind kind;
};
using MirrorGaps = std::vector<MirrorGap>;

Task<MirrorGaps> findGaps(MirrorDirectory& directory, HeldInode top, bool mayHaveMarks);
// One for each name, by path. It walks the tree only if that may have marks, or if the leader suspects
// a loss. Errors: thrown as failCommand() does.

}  // namespace dfs
