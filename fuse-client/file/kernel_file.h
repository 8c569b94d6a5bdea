#pragma once
// The sole owner of the kernel's view of a file: its size and its cached pages (V7). Every reply
// that can change either passes through here. docs/design/page-cache.md explains the protocol and
// its terms, such as an offer and evidence.
//
// Thread: the loop's. Owner: File. Callers keep the File alive while they wait; background work
// keeps a reference of its own. Without a kernel, only the methods of the first two groups may be
// called.
// Invariants:
//   1. A READ is answered short only if the kernel's size cannot exceed the data. A page
//      fault that would otherwise fail is the exception.
//   2. Before the kernel's size rises, the pages that this exposes are right or invalidated.
//   3. The GETATTR before a read is answered only when no older page is cached, and the kernel's
//      size is at least the file's.
//   4. While the file is open, no application's GETATTR or LOOKUP changes the kernel's size.
// Waits point one way: a GETATTR may wait for modifying calls and READs, and a modifying call for
// READs. A READ waits only for evidence of the kernel's size, and fails if that does not come.

#include "fuse-client/file/cached_pages.h"
#include "fuse-client/kernel/kernel_view.h"

#include <kj/function.h>

#include <set>

namespace dfs {

class KernelFile final : public kj::Refcounted {
  struct InodeLock;

 public:
  KernelFile(KernelSide& side, InodeId ino, PendingIo& io);

  // --- state
  const KernelView& view() const { return view_; }
  const CachedPages::Summary& cache() const { return pages_->summary(); }
  void restore(const KernelView::Summary& view, const CachedPages::Summary& cache);
  void restore(schema::ClientState::File::Reader from);
  bool waitsForKernel() const { return isShared() || pages_->isShared(); }
  // Returns whether an action on the kernel is in progress for this file.

  bool idle() const;  // Returns whether nothing is in progress.
  bool isSettled() const;
  // Returns whether no correction of the kernel's view is in progress or due, as far as this mount
  // knows.

  bool mayBeMapped() const { return cache().present && mappers_ > 0; }
  // Returns whether the file may have a shared writable mapping. Only then can the kernel's pages
  // be newer than what this mount has seen (V2).

  bool hasCalls() const { return !calls_.empty(); }
  bool isOpenForRead() const { return readers_ > 0; }
  bool isOpenForWrite() const { return writers_ > 0; }

  // --- events
  void opened(int flags);
  void closed(int flags);
  void threadReturned(int32_t tid) { view_.threadReturned(tid); }
  void attributesSent(const Attr& attr);  // REQUIRES: the file is closed, or isCurrent()
  void created(const Attr& attr) { view_.attributesSent(attr); }  // Notes the reply to a CREATE.
  void leased(uint64_t size, const DataVersion& version);
  void leaseReturned();
  void committed(const DataVersion& version) { pages_->relabel(version); }
  // Notes the data version that this mount's own changes have produced.

  void markStale() { pages_->markStale(); }  // Notes that the pages may differ from the file.
  kj::Promise<void> invalidatePages() { return pages_->invalidateAll(); }
  kj::Promise<void> pagesInvalidated() { return pages_->invalidated(); }
  Task<void> zeroTail(uint64_t size, uint64_t newSize);
  // Zeroes the rest of the last page before the file grows, because what was written through a
  // mapping beyond the file's end is not file data (V2).

  Task<void> betweenCalls();
  // Resolves once the mount has had the inode lock, which proves that all answered calls have
  // returned. It never resolves if the mount cannot get the lock.

  // --- replies with attributes
  struct Target {
    Attr attr;
    DataVersion version;
    uint64_t sizeMax;  // The size including the writes that were answered early.
  };
  using TargetSource = kj::Function<std::optional<Target>()>;
  // Returns null if the target has become unknown.

  bool isCurrent(const Target& target) const;
  Task<void> invalidateAttributes();
  // Makes the kernel discard the attributes in the replies to all earlier requests.

  Task<void> invalidateOtherVersions(Target target);
  // Invalidates the pages of a closed file if they are of another version than the target's.

  Task<Errno> synchronize(TargetSource source, uint64_t ticket, bool forRead, int32_t tid);
  // Establishes invariant 3 for a GETATTR of that thread, which may then be answered with the last
  // target. `ticket` is from before the attributes were fetched. Fails with STALE if they must be
  // fetched again.

  Task<bool> confirm(TargetSource source);
  // Works like synchronize() where this mount's own writes have kept the kernel's size up to date,
  // and waits for no answered write. Returns false if synchronize() is needed.

  // --- READs. A READ that bypasses the page cache may always be answered.
  class Read {
   public:
    Read(KernelFile& file, uint64_t offset, uint32_t bytes, ReadHow how);
    ~Read() noexcept(false);
    KJ_DISALLOW_COPY(Read);
    bool mayAnswer(uint64_t fileSize) const;
    Task<bool> prepare(uint64_t fileSize);
    // Takes one step towards mayAnswer(). Returns false if the caller should give up.
    // REQUIRES: reads have not been restarted since `fileSize` was fetched.

    void excludeWriters();
    // Requests the inode lock, so that local writers cannot overtake this READ for ever.

    void fetches(const DataVersion& version);
    void answered(uint64_t bytes);

   private:
    KernelFile& file_;
    const uint64_t offset_, end_;
    const ReadHow how_;
    kj::Own<InodeLock> lock_;
    bool mayPad_ = false;
    kj::Duration waited_ = 0 * kj::SECONDS;
  };

  // --- calls that hold the inode lock, from the request to the reply
  struct Write {
    uint64_t offset, bytes;
    bool append;
    bool buffered;        // The kernel has copied the data into its pages.
    bool leavesOldPages;  // The write bypasses the pages, and the kernel may not invalidate them.
  };
  class Call {
   public:
    Call(KernelFile& file, std::optional<uint64_t> fileSize, int32_t tid,
         std::optional<Write> write = {});
    // `fileSize` is null without the lease.

    ~Call() noexcept(false);
    KJ_DISALLOW_COPY(Call);

    // One of these precedes a successful reply.
    Task<void> wrote(uint64_t bytes);
    Task<void> extendedTo(uint64_t end);
    Task<void> set(Attr attr);

    Task<void> writeBackOldPages();  // Call this before a write with `leavesOldPages`.
    std::pair<uint64_t, uint64_t> pinnedRange() const;
    // Returns the range of wrong bytes that this WRITE is about to expose, in pages that a reader
    // may hold while it waits for the WRITE's last page. Invalidation does not reach such a reader,
    // but repair() does.

    Task<void> repair(uint64_t offset, kj::Array<kj::byte> data);

   private:
    friend class KernelFile;
    struct Exposure {
      bool newBytesAreRight = false;
      // The cached bytes beyond the kernel's present size are right.

      uint64_t wrongFrom = UINT64_MAX;          // Cached bytes from here on may be wrong anyway.
      uint64_t lockedFrom = PendingIo::kNoEnd;  // See CachedPages::invalidate().
    };
    bool agreesWithFile() const;
    // Returns whether the kernel's size was the file's, and the kernel has put any append at that
    // end.

    Task<void> answer(KernelView::Effect effect, uint64_t size, Exposure exposure);

    KernelFile& file_;
    const uint64_t id_;
    const int32_t tid_;
    const std::optional<Write> write_;
    bool sizeAgrees_ = false;  // Before this call, the kernel's size was the file's.
    bool continues_ = false;   // This WRITE may continue the write(2) of the previous one.
    bool racedWithRead_ = false;
  };

 private:
  using Which = PendingIo::Which;
  struct InodeLock : kj::Refcounted {
    // The mount's own request for the kernel's inode lock. The mount holds the lock until this
    // object is destroyed.
    kj::Own<InodeHold> hold;
    bool isUnavailable = false;
    bool isHeld() const { return hold.get() != nullptr; }
  };
  class Exclusion;

  KernelCaches& kernel() { return KJ_ASSERT_NONNULL(side_.caches); }
  kj::Promise<void> nextEvent(uint64_t withinMs);
  bool hasSizeOf(const Target& target) const;
  bool agreesWith(const Target& target) const;
  // Returns whether the kernel's view matches the target, except perhaps that the thread that has
  // extended the file has not run since.

  Task<bool> reachSize(uint64_t size);
  // Brings the kernel's size up to that of such a target. Returns false if the view has stopped
  // agreeing with the target.

  uint64_t lowestOffer() const { return offers_.empty() ? UINT64_MAX : *offers_.begin(); }
  void withdrawOffers();
  Task<Errno> synchronizeOnce(TargetSource& source, uint64_t ticket, Exclusion& exclusion,
                              bool alwaysExcludes);
  bool mayHaveCalls() const;
  Task<Errno> apply(Target target, bool excludesCalls);
  Task<void> letWriterRaise(uint64_t size);
  // Waits briefly for the pending call to raise the kernel's size. If the mount raises it instead,
  // a later truncation leaves a short READ without evidence of that call's end, while the writer
  // may be waiting for the READ's page.

  Task<void> lowerSize(uint64_t size);
  void startLowering(uint64_t size);
  Task<void> detachLastPage(uint64_t newSize);
  // Invalidates the new last page before the file shrinks. Otherwise the kernel would zero the rest
  // of that page under readers that hold it.

  // These are actions on the kernel. They run to their end even if nobody waits for them.
  kj::Own<InodeLock> lockInode();
  Task<void> acquire(kj::Own<InodeLock> lock);
  Task<void> raiseSize(uint64_t size, kj::Array<kj::byte> lastBytes = nullptr);
  Task<bool> runRaise(uint64_t size, kj::Array<kj::byte> lastBytes);
  Task<void> runOffer(uint64_t size, kj::Maybe<Attr> attr);
  Task<void> runObservation();

  KernelSide& side_;
  const InodeId ino_;
  kj::Own<PendingIo> io_;
  kj::Own<CachedPages> pages_;
  KernelView view_;
  uint32_t readers_ = 0, writers_ = 0, mappers_ = 0;
  // Counts of open handles. A mapper is open for both reading and writing.

  std::map<uint64_t, Call*> calls_;
  uint64_t callsBegun_ = 0;
  InodeLock* wantedLock_ = nullptr;  // The lock that is requested, and not yet held.
  uint64_t unsafeFrom_ = UINT64_MAX;
  // The size was raised from this offset without the inode lock, so a writer may yet change pages
  // beyond it.

  std::multiset<uint64_t> offers_;
  // The sizes of the offers in progress. Some time after accepting an offer, the kernel zeroes and
  // discards the pages beyond that size.

  uint64_t currentOffer_ = 0;  // Rises when an offer begins or is withdrawn.
  bool preparingOffer_ = false;
  uint32_t raises_ = 0;
  bool observing_ = false;
  bool unreachable_ = false;  // At the last attempt, the mount could not open the inode.
  bool synchronizing_ = false;
  uint64_t synchronizedTicket_ = 0;
  DataVersion synchronizedVersion_;
  Signal changed_;
};

}  // namespace dfs
