#pragma once
// Reads the differences between two snapshots (vfs/diff.h) from the first to the last, and walks
// the directories that only one of them has.
//
// Thread: the loop's. Owner: the work; it outlives its promises, one next() at a time. The Vfs
// outlives it. Errors: as Snapshots::diff().
// Memory is a page for each level of directories.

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
  // None: the end. The entries of a walked directory follow it at once.

  Task<Outcome<std::string>> pathOf(DiffSide side, DiffName name);  // "a/b"; empty: the top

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
  std::string path;          // "a/b"; empty: the top. Of a removed entry the old one, else the new
  std::string oldPath = {};  // of a renamed entry. What lies below it is not listed for that
  Attr attr = {};
  bool contents = false, attributes = false;  // what has changed
};

using PathChangeVisitor = kj::Function<kj::Promise<void>(PathChange)>;
Task<Errno> listPathChanges(TreeHost& host, DiffScope scope, PathChangeVisitor visit);
// As people see them. An entry may be both renamed and changed, and a file is changed under each of
// its names. One that has other blocks under the same size and mtime is read, to see if it differs.

}  // namespace dfs
