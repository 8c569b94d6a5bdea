#pragma once
// Gives restored directories the storage policies, quotas and snapshot schedules of those that they
// replace (F8).
//
// Thread: the loop's. Owner: a restore; it outlives its promise, and so does the tree.
// Invariant: a setting that a directory has already is never changed.

#include "fuse-client/paths/recursive.h"
#include "fuse-client/vfs/snapshots.h"

#include <map>

namespace dfs {

class SettingsRestorer {
 public:
  struct Note {
    std::string path;  // as the observer was told
    std::string text;  // ASCII, for a person
    bool lost;
  };
  enum class Mode { APPLY, PREVIEW };

  explicit SettingsRestorer(Tree& tree) : tree_(tree) {}

  void add(Successor directory) { directories_.push_back(kj::mv(directory)); }
  kj::Promise<void> prepare(Successor directory);
  // Before its contents, which have to be written under its policy. run() reports the result.
  Task<std::vector<Note>> run(Mode mode);
  // After the contents are back. Says what it has set, and what is or may be gone.

 private:
  Task<Outcome<DirectorySettings>> restorePolicy(Successor directory, Mode mode);
  // Returns the former directory's settings. Only the first call for a directory does anything.
  Task<Errno> restore(Successor directory, Mode mode);
  Task<Errno> setSchedule(InodeId directory, SnapshotSchedule schedule);
  void note(const Successor& directory, const std::string& what, Mode mode, Errno err,
            const char* command);

  Tree& tree_;
  std::vector<Successor> directories_;
  std::map<InodeId, DirectorySettings> prepared_;  // by the successor
  std::vector<Note> notes_;
};

}  // namespace dfs
