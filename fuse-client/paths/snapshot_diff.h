#pragma once
// Reads the differences between two snapshots (vfs/diff.h) from the first to the last, and walks
// the directories that only one of them has.
//
// Thread: the loop's. Owner: the operation. The reader outlives its promises, and only one next()
// may be pending. The Vfs outlives it. Errors: as for Snapshots::diff().
// It holds one page in memory for each level of directories.

#include "common/async/task.h"
#include "fuse-client/paths/held.h"
#include "fuse-client/vfs/snapshots.h"

#include <deque>

namespace dfs {

enum class DiffSide { FROM, TO };

class DiffReader {
 public:
  enum class Walks { NONE, FROM, TO, BOTH };
  DiffReader(Vfs& vfs, DiffScope scope, Walks walks);

  Task<Outcome<std::optional<DiffEntry>>> next();
  // Returns nullopt at the end. The entries of a walked directory directly follow that directory.

  Task<Outcome<std::string>> pathOf(DiffSide side, DiffName name);
  // Returns a path such as "a/b", or an empty one for the top directory.

 private:
  struct Level {
    DiffPart part;
    InodeId directory;
    std::optional<DiffCursor> cursor = DiffCursor();
    std::deque<DiffEntry> entries = {};
  };

  Snapshots& snapshots_;
  const DiffScope scope_;
  const Walks walks_;
  std::vector<Level> levels_;
};

struct PathChange {
  enum class Kind { CREATED, REMOVED, RENAMED, CHANGED };
  Kind kind;

  std::string path;
  // Such as "a/b", or empty for the top. It is the old path if the entry was removed, else the new.

  std::string oldPath = {};
  // Set for a renamed entry. The entries below it are not listed as renamed.

  Attr attr = {};
  bool contents = false, attributes = false;  // Which of the two have changed.
};

using PathChangeVisitor = kj::Function<kj::Promise<void>(PathChange)>;
Task<Errno> listPathChanges(TreeHost& host, DiffScope scope, PathChangeVisitor visit);
// Lists the changes by path, as people see them. An entry may be both renamed and changed, and a
// changed file is listed under each of its names. A file that has other blocks but the same size
// and mtime is read to see whether it differs.

}  // namespace dfs
