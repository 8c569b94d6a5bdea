#pragma once
// The changes to one file that are not yet synced and committed. They are kept in memory, and
// replayed after any interruption (S8).
//
// Thread: the loop's. Owner: Contents, or the recovery after an interruption. Times in ms are
// bootMs.
// Invariants:
//   1. Applying the entries in order to the committed file gives the file as programs have written
//      it.
//   2. With a Recorder, a successor of this process finds each entry from add() until the entry is
//      trimmed or destroyed (U6).

#include "common/base/ids.h"
#include "fuse-client/vfs/recovery_table.h"

#include <kj/array.h>
#include <kj/refcount.h>
#include <rpc-schema/mount_state.capnp.h>

#include <cstdint>
#include <vector>

namespace dfs {

class JournalBudget {
  // Accounts for the memory of all journals of a mount. It must outlive their entries.
 public:
  explicit JournalBudget(uint64_t bytesMax) : bytesMax_(bytesMax) {}
  void recordIn(Recorder recorder) { recorder_ = recorder; }  // Call this before adding any entry.
  bool exceeded() const;
  bool takeFlushDue();
  // Returns true once each time that half of the budget has been added and is still in use.
  void releaseIfIdle();  // Releases shared memory if nothing was added since the last call.

 private:
  friend class WriteJournal;

  uint64_t costOf(size_t dataBytes) const;
  void charge(size_t dataBytes);
  void refund(size_t dataBytes);

  const uint64_t bytesMax_;
  uint64_t bytes_ = 0;
  uint64_t sinceFlush_ = 0;
  uint64_t entries_ = 0, entriesAtRelease_ = 0;
  // The number of entries ever added, and that number at the last releaseIfIdle().

  Recorder recorder_;
};

struct FileChange {
  enum class Kind {
    WRITE,
    PAGES,  // A write from a shared mapping, which never extends the file.
    ZERO,   // A ZERO or ALLOCATE lies within one block.
    ALLOCATE,
  };
  Kind kind;
  uint64_t offset;
  uint32_t bytes;
  kj::Array<kj::byte> data;  // Holds at least `bytes` bytes if hasData().

  bool hasData() const { return kind == Kind::WRITE || kind == Kind::PAGES; }
};

class WriteJournal {
 public:
  struct Stamp {
    InodeId ino;
    Time mtime;  // The file's mtime after the change.
    uint64_t atMs;
  };

  class Entry final : public kj::Refcounted {
   public:
    Entry(JournalBudget& budget, FileChange what, Stamp stamp);
    ~Entry() noexcept(false) override;
    KJ_DISALLOW_COPY(Entry);

    const FileChange& change() const { return change_; }
    void shorten(uint32_t bytes);  // Call this if the change has succeeded only in part.

   private:
    friend class WriteJournal;
    void record();
    void eraseRecord();

    JournalBudget& budget_;
    FileChange change_;
    const Stamp stamp_;
    uint64_t number_;  // The key of the entry's record, or 0 once the record is erased.
    uint64_t completed_ = UINT64_MAX;
  };

  kj::Own<Entry> add(JournalBudget& budget, FileChange change, Stamp stamp);
  // The entry may have a copy of the data in place of the original.
  void restore(JournalBudget& budget, schema::ClientState::JournalEntry::Reader from,
               uint64_t nowMs);
  // Adds an entry of a crashed predecessor. REQUIRES: the budget's Recorder has its JournalMemory.
  void append(WriteJournal&& later);
  void complete(Entry& entry) { entry.completed_ = ++completions_; }
  // Marks the entry as applied to the stores and the block map.
  // REQUIRES: all earlier entries that it overlaps are complete.
  uint64_t mark() const { return completions_; }
  void trim(uint64_t mark);
  // Drops the entries that were complete at that mark(), because they have become durable.
  void clear();

  bool empty() const { return entries_.empty(); }
  size_t size() const { return entries_.size(); }

  // These three require that the journal is not empty.
  uint64_t firstMs() const { return entries_.front()->stamp_.atMs; }
  uint64_t lastMs() const { return entries_.back()->stamp_.atMs; }
  const Time& lastMtime() const { return entries_.back()->stamp_.mtime; }

  uint64_t end() const;  // The entries make the file at least this long.
  FileChange read(size_t& position) const;
  // Returns a copy of the change at `position`, merged with the small writes that continue it.
  // Moves `position` past them.

 private:
  std::vector<kj::Own<Entry>> entries_;
  uint64_t completions_ = 0;
};

}  // namespace dfs
