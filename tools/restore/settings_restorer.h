#pragma once
// Gives restored directories the storage policies, quotas and snapshot schedules of those that they
// replace (F8).
//
// Thread: the loop's. Owner: a restore. The object and the tree outlive the object's promise.
// Invariant: a setting that a directory has already is never changed.

#include "fuse-client/paths/recursive.h"
#include "fuse-client/vfs/snapshots.h"

#include <map>

namespace dfs {

class SettingsRestorer {
 public:
  struct Note {
    std::string path;  // The path that the TreeObserver was given.
    std::string text;  // An ASCII message for a person.
    bool lost;
  };
  enum class Mode { APPLY, PREVIEW };

  explicit SettingsRestorer(Tree& tree) : tree_(tree) {}

  void add(Successor directory) { directories_.push_back(kj::mv(directory)); }
  kj::Promise<void> prepare(Successor directory);
  // Restores the directory's policy. Call it before the contents are restored, since they have to
  // be written under that policy. run() reports the result.

  Task<std::vector<Note>> run(Mode mode);
  // Call it after the contents are restored. Returns notes on what it has set, and on what is or
  // may be lost.

 private:
  Task<Outcome<DirectorySettings>> restorePolicy(Successor directory, Mode mode);
  // Returns the former directory's settings. Only the first call for a directory does anything.

  Task<Errno> restore(Successor directory, Mode mode);
  Task<Errno> setSchedule(InodeId directory, SnapshotSchedule schedule);
  void note(const Successor& directory, const std::string& what, Mode mode, Errno err,
            const char* command);

  Tree& tree_;
  std::vector<Successor> directories_;
  std::map<InodeId, DirectorySettings> prepared_;  // By the inode of the new directory.
  std::vector<Note> notes_;
};

}  // namespace dfs
