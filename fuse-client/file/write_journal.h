#pragma once
// The changes to one file that are not yet synced and committed. They are kept in memory, and repeated after any interruption (S8).
//
// Thread: the loop's. Owner: Contents; after an interruption, the recovery. Times in ms are bootMs.
// Invariants:
//   1. Applying the entries in order to the committed file gives the file as programs have written it.
//   2. With a Recorder, a successor of this process finds each entry from add() until it is trimmed or destroyed (U6).

#include "common/base/ids.h"
#include "fuse-client/vfs/recovery_table.h"

#include <kj/array.h>
#include <kj/refcount.h>
#include <rpc-schema/mount_state.capnp.h>

#include <cstdint>
#include <vector>

namespace dfs {

class JournalBudget {
  // The memory of all journals of a mount. Outlives their entries.
 public:
  explicit JournalBudget(uint64_t bytesMax) : bytesMax_(bytesMax) {}
  void recordIn(Recorder recorder) { recorder_ = recorder; }  // before the first entry
  bool exceeded() const;
  bool takeFlushDue();
  // True once each time that half of the budget has been added and is still in use.
  void releaseIfIdle();  // It releases shared memory if nothing was added since the last call.

 private:
  friend class WriteJournal;

  uint64_t costOf(size_t dataBytes) const;
  void charge(size_t dataBytes);
  void refund(size_t dataBytes);

  const uint64_t bytesMax_;
  uint64_t bytes_ = 0;
  uint64_t sinceFlush_ = 0;
  uint64_t entries_ = 0, entriesAtRelease_ = 0;  // so far
  Recorder recorder_;
};

struct FileChange {
  enum class Kind {
    WRITE,
    PAGES,  // A write from a shared mapping, which never extends the file.
    ZERO,   // This and the next lie within one block.
    ALLOCATE,
  };
  Kind kind;
  uint64_t offset;
  uint32_t bytes;
  kj::Array<kj::byte> data;  // At least `bytes`, if hasData().

  bool hasData() const { return kind == Kind::WRITE || kind == Kind::PAGES; }
};

class WriteJournal {
 public:
  struct Stamp {
    InodeId ino;
    Time mtime;  // The file has it after the change.
    uint64_t atMs;
  };

  class Entry final : public kj::Refcounted {
   public:
    Entry(JournalBudget& budget, FileChange what, Stamp stamp);
    ~Entry() noexcept(false) override;
    KJ_DISALLOW_COPY(Entry);

    const FileChange& change() const { return change_; }
    void shorten(uint32_t bytes);  // The change has succeeded only in part.

   private:
    friend class WriteJournal;
    void record();
    void eraseRecord();

    JournalBudget& budget_;
    FileChange change_;
    const Stamp stamp_;
    uint64_t number_;  // of its record; 0: that is erased
    uint64_t completed_ = UINT64_MAX;
  };

  kj::Own<Entry> add(JournalBudget& budget, FileChange change, Stamp stamp);
  // The entry may have a copy of the data in place of the original.
  void restore(JournalBudget& budget, schema::ClientState::JournalEntry::Reader from,
               uint64_t nowMs);
  // Adds an entry of a crashed predecessor. REQUIRES: the budget's Recorder has its JournalMemory.
  void append(WriteJournal&& later);
  void complete(Entry& entry) { entry.completed_ = ++completions_; }
  // The storage daemons and the block map have it. REQUIRES: so do all earlier entries that it overlaps.
  uint64_t mark() const { return completions_; }
  void trim(uint64_t mark);
  // What was complete at that mark is durable.
  void clear();

  bool empty() const { return entries_.empty(); }
  size_t size() const { return entries_.size(); }
  uint64_t firstMs() const {
    return entries_.front()->stamp_.atMs;
  }  // These three REQUIRE: !empty()
  uint64_t lastMs() const { return entries_.back()->stamp_.atMs; }
  const Time& lastMtime() const { return entries_.back()->stamp_.mtime; }
  uint64_t end() const;  // The entries make the file at least this long.
  FileChange read(size_t& position) const;
  // A copy of the entry there, merged with the small writes that continue it. Moves `position` past them.

 private:
  std::vector<kj::Own<Entry>> entries_;
  uint64_t completions_ = 0;
};

}  // namespace dfs
