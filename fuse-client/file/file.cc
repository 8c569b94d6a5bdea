#include "fuse-client/file/file.h"

#include <fcntl.h>

namespace dfs {

bool File::idle() const {
  return !recovering_ && !lease_->busy() && !lease_->awaited() && pages_->idle() && !dirty() &&
         !pages_->dropping() && publishing_.idle() && ops_.idle();
}

// --- the lease ---

void File::takeLease(schema::Grant::Reader grant, schema::Attr::Reader attr, uint64_t era) {
  lease_->take(grant.getSequence(), era, grant.getView(), kernel_.clock.bootMs());
  contents_.take(attr);
  kernelSize_.leasedWith(attr.getSize());
  takeOwnership(attr);
  if (!recovering_) unlinked_ = attr.getNlink() == 0;
  xattrs_.told(attr.getXattrs(), xattrs_.mark());
  if (attr.getBlockBytes() != 0) blockBytes_ = attr.getBlockBytes();
  touch();
  pages_->leased(fromWire(attr.getDataVersion()));
  // V7: a call that extends the file makes the kernel zero cached bytes beyond the size it knows.
  if (pages_->present() && kernelSize_.known() && kernelSize_.size() < attr.getSize())
    pages_->mix();
}

void File::takeResult(schema::Attr::Reader attr) {
  contents_.changed(attr);
  takeOwnership(attr);
  pages_->are(fromWire(attr.getDataVersion()));
}

void File::cacheAttr(const Attr& attr) {
  attr_ = attr;
  attrSequence_ = lease_->sequence();
}

kj::Maybe<const Attr&> File::cachedAttr() const {
  if (!held() || lease_->leaving() || attrSequence_ != lease_->sequence()) return nullptr;
  return attr_;
}

// --- work in progress ---

kj::Promise<kj::Own<FifoLock::Hold>> File::lockAlone() {
  kernel_.window.hurry();
  return ops_.alone();
}

Task<void> File::doneForSync(KernelPages::Which which) {
  SyncExpected expected(*this);
  co_await pages_->done(which);
}

FifoLock& File::blockLock(uint64_t index) {
  constexpr size_t kIdleLocksMax = 256;
  if (blockLocks_.size() > kIdleLocksMax)
    std::erase_if(blockLocks_, [](auto& one) { return one.second->idle(); });
  auto& lock = blockLocks_[index];
  if (lock.get() == nullptr) lock = kj::heap<FifoLock>();
  return *lock;
}

void File::beginChange() {
  countChange();
  pages_->changed();
  pages_->expectWrite(0);
}

// --- handles and their errors ---

void File::opened(FileHandle handle, int flags) {
  handles_.insert(handle);
  writers_ += (flags & O_ACCMODE) != O_RDONLY;
  mappers_ += (flags & O_ACCMODE) == O_RDWR;
}

void File::closed(FileHandle handle, int flags) {
  handles_.erase(handle);
  writers_ -= (flags & O_ACCMODE) != O_RDONLY;
  mappers_ -= (flags & O_ACCMODE) == O_RDWR;
  errors_.released(handle);
  if (!isOpenForWrite())
    kernelSize_.confirmGrowths(kernelSize_.growths());  // every write(2) has returned
}

void File::loseData(kj::StringPtr why, Errno err) {
  KJ_LOG(ERROR, "data of a file that was not yet synced is lost", ino_, why, nameOf(err));
  ++losses_;
  errors_.record(err, handles_);
}

void File::fenceHandles() {
  ++losses_;
  errors_.fence(handles_);
}

// --- recovery ---

void File::beginRecovery(uint64_t era) {
  recovering_ = true;
  recoveryEra_ = era;
}

void File::endRecovery() {
  recovering_ = false;
  recoveryEnded_.wake();
}

kj::Promise<void> File::recovered() {
  if (!recovering_) return kj::READY_NOW;
  return recoveryEnded_.next().then(
      [self = kj::addRef(*this)]() mutable { return self->recovered(); });
}

void File::setLinks(uint32_t count) {
  unlinked_ = count == 0;
  if (unlinked_) errors_.discarded();
}

// --- the kernel ---

void File::noteKernelSize(uint64_t size, bool sure) {
  if (isOpen()) {
    kernelSize_.told(size, sure, kernel_.clock.bootMs());
  } else {
    kernelSize_.forget();  // the next open asks again
  }
}

void File::noteKernelWrite(const WriteHow& how, uint64_t kernelEnd) {
  // The kernel puts an append where it believed the end to be. If others have moved that, the next reply tells it of the growth.
  bool passedOver = !kernelSize_.known() && replyGuard_.hasRequests();
  kernelSize_.grownHere(kernelEnd, how.tid);
  if (!isOpenForWrite()) kernelSize_.confirmGrowths(kernelSize_.growths());
  if (how.append || passedOver || kernelEnd >= map().size())
    noteKernelSize(kj::max(kernelSize_.size(), kernelEnd), true);
}

bool File::kernelKnowsSize() const {
  // From its own writes, and it has no pages that a reply would have to drop. Growth by others needs KernelSync.
  bool grown = kernelSize_.known() && kernelSize_.size() < contents_.publishedSize();
  bool rests = pages_->rest() && !kernelSize_.telling() && !recovering_;
  return held() && !lease_->leaving() && rests && !grown && pages_->allAnswered();
}

bool File::mayReportEarlyWrites(int32_t tid) const {
  if (pages_->idle() || !kernelKnowsSize() || !contents_.map().complete()) return false;
  if (!isOpen()) return true;
  if (kernelSize_.size() < contents_.map().size()) return false;
  // The kernel takes the size from a WRITE's reply only when the writing thread runs again.
  bool writersHaveRun = !isOpenForWrite() || pages_->allAnsweredTo(tid);
  return writersHaveRun && !kernelSize_.mayMissGrowth(tid);
}

void File::putWithEarlyWrites(Attr& attr) {
  contents_.putInto(attr);
  attr.size = pages_->endBefore(map().size(), UINT64_MAX);
  pages_->toldTime(attr.mtime);
  // Archivers take a file without blocks for one large hole.
  attr.allocated += growthWith(0, 0);
}

uint64_t File::growthWith(uint64_t offset, uint64_t bytes) {
  uint64_t blockBytes = map().blockBytes(), growth = 0;
  std::map<uint64_t, uint64_t> ends;
  auto add = [&](uint64_t from, uint64_t end) {
    for (auto index = from / blockBytes; index * blockBytes < end; ++index) {
      ends[index] = kj::max(ends[index], kj::min(end - index * blockBytes, blockBytes));
    }
  };
  for (auto [from, end] : pages_->earlyWrites()) add(from, end);
  if (bytes != 0) add(offset, offset + bytes);
  for (auto [index, end] : ends) growth += end - kj::min(end, uint64_t(map().endOf(index)));
  return growth;
}

kj::Promise<void> File::clearBehind(uint64_t end, uint64_t grownTo) {
  if (!mayBeMapped()) return kj::READY_NOW;
  return pages_->clearBehind(end, grownTo);
}

}  // namespace dfs
