#pragma once
// Records changes in their file's WriteJournal, so that a later session can repeat them (S8), and keeps all journals within their memory
// budget.
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/file/file_table.h"
#include "fuse-client/file/flusher.h"
#include "fuse-client/file/leased_file.h"

namespace dfs {

class Journals {
 public:
  Journals(FileTable& files, Flusher& flusher, kj::TaskSet& tasks, JournalBudget& budget,
           bool enabled);
  KJ_DISALLOW_COPY(Journals);

  bool enabled() const { return enabled_; }
  bool overBudget() const {
    return budget_.exceeded();
  }  // writers publish before they are answered
  kj::Own<WriteJournal::Entry> add(LeasedFile& leased, FileChange change);  // REQUIRES: enabled()
  void addDone(LeasedFile& leased, FileChange::Kind kind, uint64_t index, uint32_t from,
               uint32_t to);
  // A range of one block that has been zeroed or allocated.

 private:
  FileTable& files_;
  Flusher& flusher_;
  kj::TaskSet& tasks_;
  JournalBudget& budget_;
  const bool enabled_;
};

}  // namespace dfs
