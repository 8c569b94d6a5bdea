#pragma once
// Records changes in their file's WriteJournal, so that they can be repeated after an interruption
// (S8), and keeps all journals within their memory budget.
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/file/file_table.h"
#include "fuse-client/file/flusher.h"
#include "fuse-client/file/leased_file.h"

namespace dfs {

class Journals {
 public:
  struct Listener {
    virtual void keepPages(File& file, FileChange pages) = 0;
    // Keeps the pages for the file's next replay.

   protected:
    ~Listener() = default;
  };

  Journals(FileTable& files, Flusher& flusher, kj::TaskSet& tasks, JournalBudget& budget,
           bool enabled);
  KJ_DISALLOW_COPY(Journals);

  void setListener(Listener& listener) { listener_ = &listener; }
  // Call it before the first write.
  bool enabled() const { return enabled_; }
  bool overBudget() const { return budget_.exceeded(); }
  // While this is true, writers commit their file before they are answered.
  kj::Own<WriteJournal::Entry> add(LeasedFile& leased, FileChange change);  // REQUIRES: enabled()
  void addDone(LeasedFile& leased, FileChange::Kind kind, uint64_t index, uint32_t from,
               uint32_t to);
  // Records a range of one block that has been zeroed or allocated.
  Errno addStalePages(File& file, uint64_t offset, kj::Array<kj::byte> data);
  // Takes dirty pages that the kernel had read in a session that has ended. Fails with IO if they
  // cannot be kept, and are therefore lost.

 private:
  FileTable& files_;
  Flusher& flusher_;
  kj::TaskSet& tasks_;
  JournalBudget& budget_;
  const bool enabled_;
  Listener* listener_ = nullptr;
};

}  // namespace dfs
