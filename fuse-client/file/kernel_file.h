#pragma once
// The one owner of the kernel's view of a file: its size and its cached pages (V7). Every reply that
// can change either passes through here.
//
// Thread: the loop's. Owner: File. Callers keep the File alive while they wait; background work keeps
// a reference of its own. Without a kernel, only the methods of the first two groups may be called.
// Invariants:
//   1. A READ is answered short only if the kernel's size cannot exceed the data. A page
//      fault that would otherwise fail is the exception.
//   2. Before the kernel's size rises, the pages that this exposes are right or invalidated.
//   3. The GETATTR before a read is answered only when no older page is cached, and the kernel's
//      size is at least the file's.
//   4. While the file is open, no application's GETATTR or LOOKUP changes the kernel's size.
// Waits point one way: a GETATTR may wait for calls and READs, and a call for READs. A READ waits
// only for evidence, and fails if that does not come.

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
  bool waitsForKernel() const { return isShared() || pages_->isShared(); }  // in an action on it
  bool idle() const;       // nothing is in progress
  bool isSettled() const;  // nor is anything due, as far as this mount knows
  bool mayBeMapped() const { return cache().present && mappers_ > 0; }
  // Shared and writable: only then can the kernel's pages be newer than what this mount has seen (V2).
  bool hasCalls() const { return !calls_.empty(); }
  bool isOpenForRead() const { return readers_ > 0; }
  bool isOpenForWrite() const { return writers_ > 0; }

  // --- events
  void opened(int flags);
  void closed(int flags);
  void threadReturned(int32_t tid) { view_.threadReturned(tid); }
  void attributesSent(const Attr& attr);  // REQUIRES: the file is closed, or isCurrent()
  void created(const Attr& attr) { view_.attributesSent(attr); }  // the reply to a CREATE
  void leased(uint64_t size, const DataVersion& version);
  void leaseReturned();
  void committed(const DataVersion& version) { pages_->relabel(version); }  // this mount's changes
  void markStale() { pages_->markStale(); }  // the pages may hold what the file does not
  kj::Promise<void> invalidatePages() { return pages_->invalidateAll(); }
  kj::Promise<void> pagesInvalidated() { return pages_->invalidated(); }
  Task<void> zeroTail(uint64_t size, uint64_t newSize);
  // Before the file grows: what was stored through a mapping beyond its end is not file data (V2).
  Task<void> betweenCalls();
  // Resolves once the mount has had the inode lock, so all calls that were answered have returned;
  // never, if it cannot get it.

  // --- replies with attributes
  struct Target {
    Attr attr;
    DataVersion version;
    uint64_t sizeMax;  // with the writes that were answered early
  };
  using TargetSource = kj::Function<std::optional<Target>()>;  // null: it is no longer known
  bool isCurrent(const Target& target) const;
  Task<void> invalidateAttributes();  // the kernel discards the replies to all earlier requests
  Task<void> invalidateOtherVersions(Target target);  // of a closed file
  Task<Errno> synchronize(TargetSource source, uint64_t ticket, bool forRead, int32_t tid);
  // Establishes invariant 3 for a GETATTR of that thread, which may then be answered with the last
  // target. `ticket`: from before the attributes were fetched. STALE: fetch them again.
  Task<bool> confirm(TargetSource source);
  // The same where this mount's own writes have kept the kernel's size up to date. It waits for no
  // answered write. False: it takes synchronize().

  // --- READs; one that is not cached may always be answered
  class Read {
   public:
    Read(KernelFile& file, uint64_t offset, uint32_t bytes, ReadHow how);
    ~Read() noexcept(false);
    KJ_DISALLOW_COPY(Read);
    bool mayAnswer(uint64_t fileSize) const;
    Task<bool> prepare(uint64_t fileSize);
    // One step towards mayAnswer(). False: give up. REQUIRES: reads have not been restarted since
    // that size was fetched.
    void excludeWriters();  // from soon on, so that they cannot overtake it for ever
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
    bool buffered;        // the kernel has copied it into its pages
    bool leavesOldPages;  // it bypasses them, and the kernel may not invalidate them itself
  };
  class Call {
   public:
    Call(KernelFile& file, std::optional<uint64_t> fileSize, int32_t tid,
         std::optional<Write> write = {});
    // fileSize: null without the lease.
    ~Call() noexcept(false);
    KJ_DISALLOW_COPY(Call);

    // One of these precedes a successful reply.
    Task<void> wrote(uint64_t bytes);
    Task<void> extendedTo(uint64_t end);
    Task<void> set(Attr attr);

    Task<void> writeBackOldPages();  // before a write that leaves them
    std::pair<uint64_t, uint64_t> pinnedRange() const;
    // Wrong bytes that this WRITE is about to expose, in pages that a reader may hold while it waits
    // for the WRITE's last page. Invalidation does not reach such a reader, but repair() does.
    Task<void> repair(uint64_t offset, kj::Array<kj::byte> data);

   private:
    friend class KernelFile;
    struct Exposure {
      bool newBytesAreRight = false;            // in the cache, beyond the kernel's present size
      uint64_t wrongFrom = UINT64_MAX;          // cached bytes from here on may be wrong anyway
      uint64_t lockedFrom = PendingIo::kNoEnd;  // as in CachedPages::invalidate
    };
    bool agreesWithFile() const;  // the kernel's size did, and it has put an append at that end
    Task<void> answer(KernelView::Effect effect, uint64_t size, Exposure exposure);

    KernelFile& file_;
    const uint64_t id_;
    const int32_t tid_;
    const std::optional<Write> write_;
    bool sizeAgrees_ = false;  // before this call, the kernel's size was the file's
    bool continues_ = false;   // perhaps, the write(2) of the previous WRITE
    bool racedWithRead_ = false;
  };

 private:
  using Which = PendingIo::Which;
  struct InodeLock : kj::Refcounted {
    // The mount's own request for the kernel's inode lock, which it holds until this object goes.
    kj::Own<InodeHold> hold;
    bool isUnavailable = false;
    bool isHeld() const { return hold.get() != nullptr; }
  };
  class Exclusion;

  KernelCaches& kernel() { return KJ_ASSERT_NONNULL(side_.caches); }
  kj::Promise<void> nextEvent(uint64_t withinMs);
  bool hasSizeOf(const Target& target) const;
  bool agreesWith(const Target& target) const;
  // At most, the thread that has extended the file has not run since.
  Task<bool> reachSize(uint64_t size);  // of such a target. False: it no longer agrees
  uint64_t lowestOffer() const { return offers_.empty() ? UINT64_MAX : *offers_.begin(); }
  void withdrawOffers();
  Task<Errno> synchronizeOnce(TargetSource& source, uint64_t ticket, Exclusion& exclusion,
                              bool alwaysExcludes);
  bool mayHaveCalls() const;
  Task<Errno> apply(Target target, bool excludesCalls);
  Task<void> letWriterRaise(uint64_t size);
  // Waits briefly to see the pending call do it. If the mount does, a later truncation leaves a short
  // READ without evidence of that call's end, while the writer may be waiting for the READ's page.
  Task<void> lowerSize(uint64_t size);
  void startLowering(uint64_t size);
  Task<void> detachLastPage(uint64_t newSize);
  // Before the file shrinks: the kernel would zero the rest of that page, under readers that hold it.

  // Actions on the kernel. They run to their end, whoever waits for them.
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
  uint32_t readers_ = 0, writers_ = 0, mappers_ = 0;  // open handles; a mapper is both

  std::map<uint64_t, Call*> calls_;
  uint64_t callsBegun_ = 0;
  InodeLock* wantedLock_ = nullptr;  // requested, and not yet held
  uint64_t unsafeFrom_ = UINT64_MAX;
  // The size was raised from this without the inode lock, so a writer may yet change pages beyond it.
  std::multiset<uint64_t> offers_;
  // In progress. Some time after accepting one, the kernel zeroes and discards the pages beyond it.
  uint64_t currentOffer_ = 0;  // rises when one begins or is withdrawn
  bool preparingOffer_ = false;
  uint32_t raises_ = 0;
  bool observing_ = false;
  bool unreachable_ = false;  // at the last attempt, the mount could not open the inode
  bool synchronizing_ = false;
  uint64_t synchronizedTicket_ = 0;
  DataVersion synchronizedVersion_;
  Signal changed_;
};

}  // namespace dfs
