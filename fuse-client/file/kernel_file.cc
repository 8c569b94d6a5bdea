#include "fuse-client/file/kernel_file.h"

#include "common/async/detached.h"

#include <fcntl.h>

#include <algorithm>

namespace dfs {

KernelFile::KernelFile(KernelSide& side, InodeId ino, PendingIo& io)
    : side_(side),
      ino_(ino),
      io_(kj::addRef(io)),
      pages_(kj::refcounted<CachedPages>(side, ino, io)) {}

void KernelFile::restore(const KernelView::Summary& view, const CachedPages::Summary& cache) {
  view_ = KernelView(view);
  pages_->restore(cache);
}

void KernelFile::restore(schema::ClientState::File::Reader from) {
  view_ = KernelView::restored(from.getView());
  pages_->restore(fromWire(from.getPages()));
  if (cache().wereRead) pages_->assumeRecentReads();
}

bool KernelFile::idle() const {
  return !isShared() && calls_.empty() && !pages_->invalidating();
}

bool KernelFile::isSettled() const {
  return !cache().stale && !pages_->invalidating() && !synchronizing_ && offers_.empty();
}

kj::Promise<void> KernelFile::nextEvent(uint64_t withinMs) {
  return changed_.next().exclusiveJoin(side_.clock.sleep(withinMs));
}

// --- events ---

void KernelFile::opened(int flags) {
  if (view_.size().isEmpty()) view_ = KernelView(KernelView::Summary{{0, kFileBytesMax}});
  readers_ += (flags & O_ACCMODE) != O_WRONLY;
  writers_ += (flags & O_ACCMODE) != O_RDONLY;
  mappers_ += (flags & O_ACCMODE) == O_RDWR;
}

void KernelFile::closed(int flags) {
  readers_ -= (flags & O_ACCMODE) != O_WRONLY;
  writers_ -= (flags & O_ACCMODE) != O_RDONLY;
  mappers_ -= (flags & O_ACCMODE) == O_RDWR;
  if (writers_ == 0 && view_.isPending(KernelView::Effect::RAISE)) view_.callReturned();
}

void KernelFile::attributesSent(const Attr& attr) {
  // The size of an open file can differ only by later writes, which overrule this reply.
  if (!isOpenForRead() && !isOpenForWrite()) view_.attributesSent(attr);
}

void KernelFile::leased(uint64_t size, const DataVersion& version) {
  io_->restartReads();
  bool sizeAgrees = view_.finalSize().is(size);
  for (auto [id, call] : calls_) call->sizeAgrees_ = sizeAgrees;
  // Old pages go with the next GETATTR: the write that wanted the lease must not wait for that.
  if (pages_->end() > 0 && (cache().version != version || !sizeAgrees)) markStale();
  pages_->relabel(version);
}

void KernelFile::leaseReturned() {
  // Others may truncate the file now. The evidence that a short READ then needs is cheap here, and
  // out of reach once a writer waits for that READ's page.
  if (view_.hasPendingCall() && isOpenForRead() && isOpenForWrite() && cache().wereRead)
    lockInode();
}

Task<void> KernelFile::zeroTail(uint64_t size, uint64_t newSize) {
  auto end = std::min(newSize, pageEnd(size));
  // If the kernel's size may be smaller, the page is invalidated before the reply instead.
  if (!mayBeMapped() || end <= size || size >= pages_->end() || view_.finalSize().min < size ||
      lowestOffer() <= size)
    co_return;
  auto zeros = kj::heapArray<kj::byte>(end - size);
  std::fill(zeros.begin(), zeros.end(), 0);
  co_await raiseSize(end, kj::mv(zeros));
}

Task<void> KernelFile::betweenCalls() {
  auto lock = side_.caches == nullptr ? kj::refcounted<InodeLock>() : lockInode();
  while (!lock->isHeld()) co_await changed_.next();
}

// --- replies with attributes ---

class KernelFile::Exclusion {
  // Keeps calls out while a GETATTR changes the size: a writer that has read the old size would put
  // its bytes, or zeros, into pages that readers can then see. The GETATTR's own thread may hold the
  // inode lock, as lseek(2) does, so the wait for it is bounded.
 public:
  Exclusion(KernelFile& file, bool forRead, int32_t tid)
      : file_(file), tid_(tid), seeks_(forRead ? InCall::RUNS : InCall::UNSEEN) {}

  bool isHeld() const {
    return seeks_ == InCall::YES || (lock_.get() != nullptr && lock_->isHeld());
  }

  bool mustWait() {
    if (seeks_ == InCall::RUNS) {
      seeks_ = InCall::UNSEEN;
      KJ_IF_MAYBE(callers, file_.side_.callers) seeks_ = callers->seeking(tid_);
      if (seeks_ == InCall::YES) file_.view_.callReturned();
    }
    if (isHeld()) return false;
    auto nowMs = file_.side_.clock.bootMs();
    if (lock_.get() == nullptr) {
      lock_ = file_.lockInode();
      sinceMs_ = nowMs;
      calls_ = file_.callsBegun_;
    }
    if (lock_->isUnavailable) return false;
    // A call suggests that the caller does not have the lock, but asynchronous writes outlast theirs.
    bool othersHadLock = file_.callsBegun_ != calls_;
    if (!file_.calls_.empty() || (othersHadLock && seeks_ == InCall::NO)) return true;
    auto& waits = file_.side_.waits;
    bool mayHoldLock = seeks_ == InCall::UNSEEN && !othersHadLock;
    return nowMs < sinceMs_ + (mayHoldLock ? waits.unseenLockMs : waits.evidenceMs);
  }

 private:
  KernelFile& file_;
  const int32_t tid_;
  InCall seeks_;
  kj::Own<InodeLock> lock_;
  uint64_t sinceMs_ = 0;
  uint64_t calls_ = 0;
};

bool KernelFile::hasSizeOf(const Target& target) const {
  auto& size = view_.finalSize();
  return size.isExact() && size.min >= target.attr.size && size.max <= target.sizeMax;
}

bool KernelFile::isCurrent(const Target& target) const {
  return isSettled() && hasSizeOf(target) && view_.size().min >= target.attr.size &&
         !pages_->differFrom(target.version) && view_.hasPermissionsOf(target.attr);
}

bool KernelFile::mayHaveCalls() const {
  return isOpenForWrite() || view_.hasPendingCall() || !calls_.empty();
}

Task<void> KernelFile::invalidateAttributes() {
  auto revision = view_.revision();
  auto ending = kernel().endTimeout(ino_);
  KJ_IF_MAYBE(ended, ending) co_await kj::mv(*ended);
  if (view_.revision() == revision) view_.attributesInvalidated();
}

Task<void> KernelFile::invalidateOtherVersions(Target target) {
  if (!pages_->differFrom(target.version)) co_return;
  if (!view_.hasPermissionsOf(target.attr)) {
    markStale();  // the kernel would discard the new permissions, so this is left to the next open
    co_return;
  }
  (void)invalidatePages();
  pages_->relabel(target.version);
  co_await pagesInvalidated();
}

bool KernelFile::agreesWith(const Target& target) const {
  return isSettled() && hasSizeOf(target) && !pages_->differFrom(target.version) &&
         !view_.mayAcceptSize() && view_.hasPermissionsOf(target.attr);
}

Task<bool> KernelFile::reachSize(uint64_t size) {
  if (view_.raiseWouldHideCall(size)) {
    co_await letWriterRaise(size);
    if (!isSettled() || view_.finalSize().min < size) co_return false;
  }
  if (view_.size().min < size) co_await raiseSize(size);
  co_return true;
}

Task<bool> KernelFile::confirm(TargetSource source) {
  if (cache().stale) (void)invalidatePages();  // as is usual after a grant
  if (pages_->invalidating()) co_await pagesInvalidated();
  for (auto lastCall = callsBegun_;;) {
    auto target = source();
    if (!target) co_return false;
    if (isCurrent(*target)) co_return true;
    if (agreesWith(*target)) co_return co_await reachSize(target->attr.size);
    if (calls_.empty() || calls_.begin()->first > lastCall) co_return false;
    co_await changed_.next();
  }
}

Task<Errno> KernelFile::synchronize(TargetSource source, uint64_t ticket, bool forRead,
                                    int32_t tid) {
  constexpr int kOffersMax = 8;
  auto lastCall = callsBegun_;
  while (!calls_.empty() && calls_.begin()->first <= lastCall) co_await changed_.next();
  Exclusion exclusion(*this, forRead, tid);
  std::optional<Target> last;
  TargetSource remembered = [&]() { return last = source(); };
  // Beside a writer, the kernel accepts new permissions only while the mount has the inode lock.
  for (int offers = 0; offers < kOffersMax; ++offers) {
    auto err = co_await synchronizeOnce(remembered, ticket, exclusion, offers > 0);
    if (err != Errno::OK || view_.hasPermissionsOf(last->attr)) co_return err;
  }
  view_.permissionsSent(last->attr);  // there is no route to the file: the next reply carries them
  co_return Errno::OK;
}

Task<Errno> KernelFile::synchronizeOnce(TargetSource& source, uint64_t ticket, Exclusion& exclusion,
                                        bool alwaysExcludes) {
  constexpr uint64_t kPollMs = 5;
  auto mustWait = [&](const Target& target) {
    return (alwaysExcludes || !hasSizeOf(target)) && mayHaveCalls() && exclusion.mustWait();
  };
  for (;;) {
    while (synchronizing_ || !offers_.empty()) co_await changed_.next();
    auto target = source();
    if (!target) co_return Errno::STALE;
    if (agreesWith(*target)) {
      bool reached = co_await reachSize(target->attr.size);
      if (!reached) continue;
      co_return Errno::OK;
    }
    if (!mustWait(*target)) break;
    co_await nextEvent(kPollMs);
  }

  synchronizing_ = true;
  KJ_DEFER({
    synchronizing_ = false;
    changed_.wake();
  });
  do {
    co_await invalidateAttributes();
  } while (view_.mayAcceptSize());
  co_await io_->done(Which::EARLY);
  auto target = source();
  if (!target) co_return Errno::STALE;
  bool mayBeOlder = target->version.term != synchronizedVersion_.term ||
                    target->version.count < synchronizedVersion_.count;
  if (synchronizedTicket_ > ticket && mayBeOlder) co_return Errno::STALE;
  if (mustWait(*target)) co_return Errno::STALE;
  synchronizedTicket_ = ++side_.ticket;
  synchronizedVersion_ = target->version;
  co_return co_await apply(*target, exclusion.isHeld());
}

Task<Errno> KernelFile::apply(Target target, bool excludesCalls) {
  auto size = target.attr.size;
  bool resizes = !hasSizeOf(target);
  auto isUndisturbed = [this, calls = callsBegun_, wasQuiet = calls_.empty()]() {
    return wasQuiet && callsBegun_ == calls;
  };
  CachedPages::Watch watch(*pages_);
  io_->restartReads();
  if (pages_->differFrom(target.version) || (resizes && pages_->end() > 0)) (void)invalidatePages();
  pages_->relabel(target.version);
  co_await pagesInvalidated();
  co_await letWriterRaise(size);

  // Reads are right even if this fails, by invariant 1. Appends and SEEK_END need it.
  if (resizes && isUndisturbed()) co_await lowerSize(target.sizeMax);
  while (!offers_.empty()) co_await changed_.next();
  if (view_.size().min < size) {
    if (watch.isPaddedBelow(size)) co_return Errno::STALE;  // truncated again
    if (!isUndisturbed() && !unreachable_ && view_.finalSize().min < size) co_return Errno::STALE;
    kj::Own<InodeLock> lock;
    if (resizes && !excludesCalls && mayHaveCalls()) {
      unsafeFrom_ = std::min(unsafeFrom_, view_.size().min);
      lock = lockInode();
    }
    co_await raiseSize(size);
  }
  // The kernel discards the caller's reply, and would check an open against the old permissions.
  if (!view_.hasPermissionsOf(target.attr) && view_.size().is(size) && offers_.empty() &&
      isUndisturbed()) {
    side_.tasks.add(runOffer(size, target.attr));
    while (!offers_.empty()) co_await changed_.next();
  }
  co_return Errno::OK;
}

Task<void> KernelFile::letWriterRaise(uint64_t size) {
  auto untilMs = side_.clock.bootMs() + side_.waits.blockedWriterMs;
  while (view_.raiseWouldHideCall(size) && side_.clock.bootMs() < untilMs) {
    if (!observing_ && raises_ == 0) side_.tasks.add(runObservation());
    while (observing_) co_await changed_.next();
    if (unreachable_) break;
    if (view_.raiseWouldHideCall(size)) co_await nextEvent(1);
  }
}

Task<void> KernelFile::lowerSize(uint64_t size) {
  constexpr int kStepsMax = 8;
  auto calls = callsBegun_;
  for (int step = 0; step < kStepsMax && view_.size().max > size && callsBegun_ == calls; ++step) {
    startLowering(size);
    while (observing_ || raises_ > 0 || !offers_.empty()) co_await changed_.next();
    if (unreachable_) break;
  }
}

void KernelFile::startLowering(uint64_t size) {
  if (raises_ > 0 || observing_ || preparingOffer_) return;
  if (view_.needsOffer(size)) {
    side_.tasks.add(runOffer(size, nullptr));
  } else {
    side_.tasks.add(runObservation());
  }
}

// --- READs ---

KernelFile::Read::Read(KernelFile& file, uint64_t offset, uint32_t bytes, ReadHow how)
    : file_(file), offset_(offset), end_(offset + bytes), how_(how) {}

KernelFile::Read::~Read() noexcept(false) = default;

bool KernelFile::Read::mayAnswer(uint64_t fileSize) const {
  if (!how_.cached) return true;
  auto sizeMax = file_.view_.size().max;
  if (std::min({end_, sizeMax, fileSize}) > file_.lowestOffer()) return false;
  if (mayPad_) return true;
  if (end_ > file_.unsafeFrom_) return false;
  if (end_ <= fileSize) return true;
  // A reader that waits for the next page would hold this one until the file has grown again.
  return sizeMax <= std::max(offset_, fileSize) &&
         !file_.io_->any(Which::CACHED_READS, end_, end_ + 1);
}

Task<bool> KernelFile::Read::prepare(uint64_t fileSize) {
  auto& view = file_.view_;
  bool isTooLarge = view.size().max > std::min(fileSize, file_.lowestOffer());
  if (isTooLarge) excludeWriters();
  // These may wait for the servers, so their time does not count.
  auto& io = *file_.io_;
  if (io.any(Which::WRITES) || io.any(Which::CACHED_READS, end_, end_ + 1)) {
    co_await io.done(Which::WRITES);  // the kernel's size may rightly include them
    co_await io.done(Which::CACHED_READS, end_, end_ + 1);
    co_return true;
  }
  // A writer may be waiting for this READ's page, and keep the kernel from accepting a size.
  bool mayShrinkByItself =
      view.isPending(KernelView::Effect::SET) && view.finalSize().max <= fileSize;
  bool mayBlockWriter =
      file_.mayHaveCalls() && !mayShrinkByItself && (lock_.get() == nullptr || !lock_->isHeld());
  auto& waits = file_.side_.waits;
  auto limitMs = mayBlockWriter || file_.unreachable_ ? waits.blockedWriterMs : waits.evidenceMs;
  if (isTooLarge) file_.startLowering(fileSize);
  auto& timer = file_.side_.clock.timer();
  auto since = timer.now();
  co_await timer.afterDelay(1 * kj::MILLISECONDS + waited_ / 8);
  waited_ += timer.now() - since;
  auto limit = limitMs * kj::MILLISECONDS;
  if (waited_ < limit || mayAnswer(fileSize)) co_return true;
  // The kernel repeats a failed READ for one page. If that fails in a page fault, the program dies.
  KJ_IF_MAYBE(callers, file_.side_.callers) {
    mayPad_ = end_ - offset_ <= kernelPageBytes() && callers->reading(how_.tid) == InCall::NO;
  }
  KJ_LOG(WARNING, "a read has timed out waiting for the kernel to accept a file's size", file_.ino_,
         fileSize);
  if (mayPad_) co_await file_.invalidateAttributes();  // so that no new read gets to the page
  co_return mayAnswer(fileSize);
}

void KernelFile::Read::excludeWriters() {
  if (lock_.get() == nullptr && file_.mayHaveCalls()) lock_ = file_.lockInode();
}

void KernelFile::Read::fetches(const DataVersion& version) {
  if (how_.cached) file_.pages_->fetching(version);
}

void KernelFile::Read::answered(uint64_t bytes) {
  if (mayPad_) file_.markStale();
  if (how_.cached) file_.pages_->read(offset_, end_ - offset_, offset_ + bytes, how_.tid);
}

// --- calls ---

KernelFile::Call::Call(KernelFile& file, std::optional<uint64_t> fileSize, int32_t tid,
                       std::optional<Write> write)
    : file_(file), id_(++file.callsBegun_), tid_(tid), write_(write) {
  file.calls_[id_] = this;
  if (write) {
    continues_ = file.view_.writeArrived(write->offset);
    racedWithRead_ = write->buffered && file.pages_->written(write->offset, write->bytes, tid);
  } else {
    file.view_.callReturned();
  }
  sizeAgrees_ = fileSize && file.view_.finalSize().is(*fileSize);
}

KernelFile::Call::~Call() noexcept(false) {
  if (continues_) file_.view_.callAnswered(KernelView::Effect::RAISE, {0, write_->offset}, tid_);
  file_.calls_.erase(id_);
  file_.changed_.wake();
}

bool KernelFile::Call::agreesWithFile() const {
  // The size may have been lowered since an append chose its offset. The gap is then no hole.
  return sizeAgrees_ && (!write_->append || file_.view_.finalSize().is(write_->offset));
}

Task<void> KernelFile::Call::wrote(uint64_t bytes) {
  auto offset = write_->offset, end = offset + bytes;
  bool isMisplaced = write_->append && !agreesWithFile();
  if (isMisplaced && file_.pages_->end() > 0) file_.markStale();
  Exposure exposure{.newBytesAreRight = write_->buffered && agreesWithFile()};
  if (isMisplaced || racedWithRead_ || write_->leavesOldPages) exposure.wrongFrom = offset;
  // The kernel keeps a partly written last page locked, unless it holds data.
  if (write_->buffered && (end != pageStart(end) || bytes < kernelPageBytes()))
    exposure.lockedFrom = end - 1;
  return answer(KernelView::Effect::RAISE, end, exposure);
}

Task<void> KernelFile::Call::extendedTo(uint64_t end) {
  return answer(KernelView::Effect::RAISE, end, {.newBytesAreRight = sizeAgrees_});
}

Task<void> KernelFile::Call::set(Attr attr) {
  file_.view_.permissionsSent(attr);
  if (attr.size < file_.view_.size().max) co_await file_.detachLastPage(attr.size);
  Exposure exposure{.newBytesAreRight = sizeAgrees_};
  // During a truncation the kernel writes nothing back, so a dirty page would block for ever.
  if (file_.mappers_ > 0) exposure.lockedFrom = 0;
  co_await answer(KernelView::Effect::SET, attr.size, exposure);
}

Task<void> KernelFile::Call::answer(KernelView::Effect effect, uint64_t size, Exposure exposure) {
  auto& view = file_.view_;
  auto& pages = *file_.pages_;
  // An offer may be waiting for this call. Where it outlasts the call, no page beyond it may hold
  // data: those are invalidated here, and READs wait.
  auto& clock = file_.side_.clock;
  auto untilMs = clock.bootMs() + file_.side_.waits.optionalMs;
  auto mayBlockOffer = [&]() {
    return exposure.lockedFrom != PendingIo::kNoEnd && !file_.io_->any(Which::CACHED_READS);
  };
  while (!file_.offers_.empty() && !(mayBlockOffer() && clock.bootMs() >= untilMs))
    co_await file_.nextEvent(1 + file_.side_.waits.optionalMs);
  for (bool isRaised = false;;) {
    // A raise that came after the reply would undo it.
    while (effect == KernelView::Effect::SET && file_.raises_ > 0) co_await file_.changed_.next();
    auto oldSize = exposure.newBytesAreRight ? size : view.finalSize().min;
    auto from = std::min({oldSize, exposure.wrongFrom, file_.lowestOffer()});
    if (from < std::min(size, pages.end())) {
      CachedPages::Watch watch(pages);
      co_await pages.invalidate(from, size, exposure.lockedFrom);
      if (watch.isPaddedBelow(size) || file_.lowestOffer() < from ||
          (!write_ && file_.raises_ > 0)) {
        while (file_.raises_ > 0) co_await file_.changed_.next();
        exposure.newBytesAreRight = false;
        continue;
      }
    }
    if (write_ || oldSize >= size || !file_.isOpenForRead() || isRaised) break;
    // Left to itself, the kernel would take what it adds to the file for a hole, and zero it.
    co_await file_.raiseSize(size);
    isRaised = true;
  }
  if (!file_.offers_.empty()) file_.withdrawOffers();
  continues_ = false;
  view.callAnswered(effect, SizeBounds::exactly(size), tid_);
}

Task<void> KernelFile::Call::writeBackOldPages() {
  return file_.pages_->invalidate(write_->offset, write_->offset + write_->bytes);
}

std::pair<uint64_t, uint64_t> KernelFile::Call::pinnedRange() const {
  auto from = file_.view_.finalSize().min, end = write_->offset + write_->bytes;
  bool isAdjacent = pageStart(write_->offset) <= pageEnd(from);
  if (!write_->buffered || (agreesWithFile() && !racedWithRead_) || !isAdjacent ||
      !file_.isOpenForRead() || from >= file_.pages_->end())
    return {};
  return {from, pageStart(end - 1)};
}

Task<void> KernelFile::Call::repair(uint64_t offset, kj::Array<kj::byte> data) {
  // Page by page, because each store raises the size before it copies.
  for (uint64_t at = 0; at < data.size() && file_.offers_.empty();) {
    auto end = std::min<uint64_t>(data.size(), pageEnd(offset + at + 1) - offset);
    co_await file_.raiseSize(offset + end, kj::heapArray<kj::byte>(data.slice(at, end)));
    at = end;
  }
}

// --- actions on the kernel ---

Task<void> KernelFile::detachLastPage(uint64_t newSize) {
  if (isOpenForRead() && newSize != pageStart(newSize))
    co_await pages_->invalidate(newSize, newSize + 1, 0);
}

kj::Own<KernelFile::InodeLock> KernelFile::lockInode() {
  if (wantedLock_ != nullptr) return kj::addRef(*wantedLock_);
  auto lock = kj::refcounted<InodeLock>();
  side_.tasks.add(acquire(kj::addRef(*lock)));
  return lock;
}

Task<void> KernelFile::acquire(kj::Own<InodeLock> lock) {
  auto self = kj::addRef(*this);
  wantedLock_ = lock.get();
  KJ_DEFER(wantedLock_ = nullptr);
  lock->hold = co_await kernel().lockInode(ino_);
  lock->isUnavailable = unreachable_ = !lock->isHeld();
  if (lock->isHeld()) view_.callReturned();
  unsafeFrom_ = UINT64_MAX;
  changed_.wake();
}

Task<void> KernelFile::raiseSize(uint64_t size, kj::Array<kj::byte> lastBytes) {
  co_await detached<bool>(side_.tasks, runRaise(size, kj::mv(lastBytes)));
}

Task<bool> KernelFile::runRaise(uint64_t size, kj::Array<kj::byte> lastBytes) {
  auto self = kj::addRef(*this);
  view_.mayRaiseTo(size);
  bool overlapsOffer = !offers_.empty();
  ++raises_;
  KJ_DEFER({
    --raises_;
    changed_.wake();
  });
  auto offset = size - lastBytes.size();
  if (offset == size) {
    co_await kernel().raiseSize(ino_, size);
  } else {
    pages_->stored(offset, size);
    co_await kernel().storePages(ino_, offset, kj::mv(lastBytes));
  }
  if (!overlapsOffer) view_.raisedTo(size);
  co_return true;
}

Task<void> KernelFile::runOffer(uint64_t size, kj::Maybe<Attr> attr) {
  auto self = kj::addRef(*this);
  auto place = offers_.insert(size);
  KJ_DEFER({
    offers_.erase(place);
    if (offers_.empty()) view_.offerEnds();
    changed_.wake();
  });
  withdrawOffers();  // an earlier one may be waiting for the READ that needs this one
  auto number = currentOffer_;
  {
    preparingOffer_ = true;
    KJ_DEFER(preparingOffer_ = false);
    if (offers_.size() > 1) co_await invalidateAttributes();
    if (view_.size().max > size) co_await detachLastPage(size);
  }
  if (currentOffer_ != number) co_return;
  view_.offerBegins(size);
  bool hasPermissions = co_await kernel().offerAttributes(ino_, size, attr);
  if (currentOffer_ != number) co_return;
  view_.offerEnds();
  KJ_IF_MAYBE(offered, attr) {
    if (hasPermissions) view_.permissionsSent(*offered);
  }
}

void KernelFile::withdrawOffers() {
  ++currentOffer_;
  kernel().withdrawOffers(ino_);
}

Task<void> KernelFile::runObservation() {
  auto self = kj::addRef(*this);
  observing_ = true;
  KJ_DEFER({
    observing_ = false;
    changed_.wake();
  });
  if (view_.mayAcceptSize()) {
    co_await invalidateAttributes();
    co_return;
  }
  auto revision = view_.revision();
  auto size = co_await kernel().cachedSize(ino_);
  unreachable_ = !size;
  if (size) view_.observed(*size, revision);
}

}  // namespace dfs
