#pragma once
// Which pages of one file the kernel may have cached, and their invalidation (V3).
//
// Thread: the loop's. Owner: KernelFile; each invalidation keeps a reference of its own.
// Invariants:
//   1. No page at or beyond end() holds data.
//   2. No invalidation waits for a READ or WRITE that had arrived when it began.

#include "common/base/env.h"
#include "fuse-client/file/pending_io.h"
#include "fuse-client/vfs/vfs.h"

#include <list>

namespace dfs {

uint64_t kernelPageBytes();
uint64_t pageStart(uint64_t offset);
uint64_t pageEnd(uint64_t end);

struct KernelSide {
  // The state that all files of a mount share for dealing with the kernel.
  Clock& clock;
  WriteWindow& window;
  kj::TaskSet& tasks;
  kj::Maybe<KernelCaches&> caches;
  kj::Maybe<Callers&> callers = nullptr;
  KernelWaits waits = {};
  uint64_t ticket = 0;  // FileTable::ticket()
};

class CachedPages final : public kj::Refcounted {
 public:
  struct Summary {
    DataVersion version;
    uint64_t end = 0;
    bool present = false;
    bool stale = false;  // Some pages are of another version, or hold bytes at the wrong offset.
    bool wereRead = false;

    void save(InodeId ino, schema::ClientState::Pages::Builder to) const;
  };

  class Watch {
    // Records the pages that are filled while it lives.
   public:
    explicit Watch(CachedPages& pages)
        : pages_(pages), place_(pages.watches_.insert(pages.watches_.end(), this)) {}
    ~Watch() { pages_.watches_.erase(place_); }
    KJ_DISALLOW_COPY(Watch);
    bool isPaddedBelow(uint64_t size) const { return paddedFrom_ < size; }
    // Returns whether a page was padded with zeros from an offset below `size`.

   private:
    friend class CachedPages;
    CachedPages& pages_;
    const std::list<Watch*>::iterator place_;
    uint64_t paddedFrom_ = UINT64_MAX;
    uint64_t end_ = 0;
  };

  CachedPages(KernelSide& side, InodeId ino, PendingIo& io)
      : side_(side), ino_(ino), io_(kj::addRef(io)) {}

  const Summary& summary() const { return state_; }
  void restore(const Summary& summary) { state_ = summary; }
  void assumeRecentReads() { reads_ = {{0, state_.end, 0}}; }
  // Assumes that any thread may have read any page since the last WRITE.

  uint64_t end() const { return state_.end; }
  bool differFrom(const DataVersion& version) const;
  bool invalidating() const { return invalidations_ > 0; }

  void fetching(const DataVersion& version);
  // Notes that a READ is fetching that version. Other READs may be restarted.

  void read(uint64_t offset, uint64_t bytes, uint64_t dataEnd, int32_t tid);
  // Notes that a READ is answered. The kernel fills what lies beyond `dataEnd` with zeros.

  bool written(uint64_t offset, uint64_t bytes, int32_t tid);
  // Notes that a buffered WRITE has arrived. Returns true if another thread may have read one of
  // its pages anew after the writer copied into it, so that the cache lacks the written bytes.

  void stored(uint64_t offset, uint64_t end);
  // Notes that the mount itself has stored these bytes in the kernel's cache, within one page.

  void relabel(const DataVersion& version) { state_.version = version; }
  void markStale() { state_.stale = true; }

  kj::Promise<void> invalidateAll();
  // Invalidates all pages, after dirty ones are written back. Resolves when only the pages of
  // unanswered WRITEs are left, which are invalidated once those are answered. The work goes on if
  // the promise is dropped.

  Task<void> invalidated();  // Resolves when no invalidateAll() is in progress.
  Task<void> invalidate(uint64_t from, uint64_t end, uint64_t lockedFrom = PendingIo::kNoEnd);
  // Invalidates a range, without waiting for its turn among the other invalidations. From the page
  // of `lockedFrom` on, it stops at the first page that is locked.

 private:
  using Which = PendingIo::Which;
  struct Read {
    uint64_t from, end;
    int32_t tid;
  };

  void filledTo(uint64_t end);
  Task<void> invalidateInTurn(kj::Own<kj::PromiseFulfiller<void>> mostAreGone);
  Task<void> invalidateExcept(uint64_t from, uint64_t end, PendingIo::Ranges skipped);

  KernelSide& side_;
  const InodeId ino_;
  kj::Own<PendingIo> io_;
  Summary state_;
  std::vector<Read> reads_;  // The READs since the last WRITE. The last entry may stand for many.
  std::list<Watch*> watches_;
  FifoLock turn_;  // A blocked invalidation occupies a thread, so invalidations take turns.
  uint32_t invalidations_ = 0;
  Signal invalidated_;
};

CachedPages::Summary fromWire(schema::ClientState::Pages::Reader from);

}  // namespace dfs
