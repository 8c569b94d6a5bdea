#pragma once
// The changes to one file that are not yet synced and published, kept in memory so that a later session can repeat them (S8).
//
// Thread: the loop's. Owner: Contents; after the session's end, the recovery. Times are bootMs.
// Invariant: applying the entries in order to the published file gives the file as programs have written it.

#include <kj/array.h>
#include <kj/refcount.h>

#include <cstdint>
#include <vector>

namespace dfs {

class JournalBudget {
  // The memory of all journals of a mount. Outlives their entries.
 public:
  explicit JournalBudget(uint64_t bytesMax) : bytesMax_(bytesMax) {}
  bool exceeded() const { return bytes_ > bytesMax_; }
  bool takeFlushDue();
  // True once each time that half of the budget has been added and is still in use.

  void charge(uint64_t bytes);
  void refund(uint64_t bytes);

 private:
  const uint64_t bytesMax_;
  uint64_t bytes_ = 0;
  uint64_t sinceFlush_ = 0;
};

struct FileChange {
  enum class Kind { WRITE, ZERO, ALLOCATE };  // the last two lie within one block
  Kind kind;
  uint64_t offset;
  uint32_t bytes;            // lowered if it succeeds only in part
  kj::Array<kj::byte> data;  // of a WRITE; at least `bytes`
};

class WriteJournal {
 public:
  class Entry final : public kj::Refcounted {
   public:
    Entry(JournalBudget& budget, FileChange what, uint64_t nowMs);
    ~Entry() noexcept(false) override;
    KJ_DISALLOW_COPY(Entry);
    FileChange change;

   private:
    friend class WriteJournal;
    JournalBudget& budget_;
    const uint64_t atMs_;
    uint64_t completed_ = UINT64_MAX;
  };

  kj::Own<Entry> add(JournalBudget& budget, FileChange change, uint64_t nowMs);
  void complete(Entry& entry) { entry.completed_ = ++completions_; }
  // The storage daemons and the block map have it. REQUIRES: so do all earlier entries that it overlaps.
  uint64_t mark() const { return completions_; }
  void trim(uint64_t mark);
  // What was complete at that mark is durable.
  void clear() { entries_.clear(); }

  bool empty() const { return entries_.empty(); }
  size_t size() const { return entries_.size(); }
  uint64_t firstMs() const { return entries_.front()->atMs_; }  // REQUIRES for both: !empty()
  uint64_t lastMs() const { return entries_.back()->atMs_; }
  FileChange read(size_t& position) const;
  // A copy of the entry there, merged with the small writes that continue it. Moves `position` past them.

 private:
  std::vector<kj::Own<Entry>> entries_;
  uint64_t completions_ = 0;
};

}  // namespace dfs
