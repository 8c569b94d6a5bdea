#include "fuse-client/file/file.h"

#include "fuse-client/file/rows.h"

namespace dfs {

bool File::idle() const {
  return !recovering_ && !lease_->busy() && !lease_->awaited() && io_->idle() && !dirty() &&
         kernel_->idle() && publishing_.idle() && ops_.idle();
}

void File::save(schema::ClientState::File::Builder to) const {
  kernel_->cache().save(ino_, to.initPages());
  kernel_->view().save(to.initView());
  to.setBlockBytes(blockBytes_);
  to.setWasSynced(synced_);
  to.setUnlinked(unlinked_);
  errors_.save(to);
  directWrites_.save(to);
}

void File::restore(schema::ClientState::File::Reader from) {
  kernel_->restore(from);
  blockBytes_ = from.getBlockBytes();
  synced_ = from.getWasSynced();
  unlinked_ = from.getUnlinked();
  errors_.restore(from);
  directWrites_.restore(from);
}

// --- the lease ---

void File::takeLease(schema::Grant::Reader grant, schema::Attr::Reader attr, uint64_t era) {
  lease_->take(grant.getSequence(), era, grant.getView(), side_.clock.bootMs());
  contents_.take(attr);
  takeOwnership(attr);
  if (!recovering_) unlinked_ = attr.getNlink() == 0;
  xattrs_.told(attr.getXattrs(), xattrs_.mark());
  if (attr.getBlockBytes() != 0) blockBytes_ = attr.getBlockBytes();
  touch();
  kernel_->leased(attr.getSize(), fromWire(attr.getDataVersion()));
}

void File::loadMap(schema::Attr::Reader attr, Rows rows, bool complete) {
  contents_.map().reset(attr.getSize(), attr.getBlockBytes(), complete);
  putRows(contents_.map(), rows);
}

void File::loadRowGroup(uint64_t group, Rows rows) {
  putRows(contents_.map(), rows);
  contents_.map().setKnown(group);
}

void File::takeResult(schema::Attr::Reader attr) {
  contents_.changed(attr);
  takeOwnership(attr);
  kernel_->committed(fromWire(attr.getDataVersion()));
}

void File::cacheAttr(const Attr& attr) {
  attr_ = attr;
  lease_->attributesCached();
}

kj::Maybe<const Attr&> File::cachedAttr() const {
  if (!lease_->coversAttributes()) return nullptr;
  return attr_;
}

// --- work in progress ---

FifoLock& File::blockLock(uint64_t index) {
  constexpr size_t kIdleLocksMax = 256;
  if (blockLocks_.size() > kIdleLocksMax)
    std::erase_if(blockLocks_, [](auto& one) { return one.second->idle(); });
  auto& lock = blockLocks_[index];
  if (lock.get() == nullptr) lock = kj::heap<FifoLock>();
  return *lock;
}

bool File::isStuck(ViewPools& pools) const {
  if (!held()) return false;
  auto isDown = [&pools](ChainId chain) { return pools.isDown(chain); };
  return storeRequests_.anyStuck(pools, contents_.policy()) ||
         std::ranges::any_of(contents_.unsyncedChains(), isDown);
}

// --- handles and their errors ---

void File::opened(FileHandle handle, int flags) {
  handles_.insert(handle);
  kernel_->opened(flags);
}

void File::closed(FileHandle handle, int flags) {
  handles_.erase(handle);
  kernel_->closed(flags);
  errors_.released(handle);
  if (handles_.empty()) ioAtClose_ = io_->begun();
}

void File::loseData(kj::StringPtr why, Errno err) {
  KJ_LOG(ERROR, "data of a file that was not yet synced is lost", ino_, why, nameOf(err));
  ++losses_;
  lastLoss_ = err;
  errors_.record(err, handles_);
}

void File::fenceHandles() {
  ++losses_;
  errors_.fence(handles_);
}

File::CrashRecord File::crashRecord() const {
  CrashRecord record{.hasError = !unlinked_ && errors_.any(),
                     .handlesHaveError = errors_.anyOfHandles()};
  if (recovering_) {
    record.writes = recoveredWrites_;
  } else if (!contents_.journal().empty()) {
    record.writes = {contents_.baseline(), ownership_, !lacksXattrs()};
  }
  record.unlinked = record.writes && unlinked_;
  return record;
}

// --- recovery ---

void File::beginRecovery(uint64_t era, const CrashRecord::Writes& writes) {
  recoveredWrites_ = writes;
  recovering_ = true;
  recoveryEra_ = era;
}

void File::endRecovery() {
  recovering_ = false;
  suspendedAs_ = nullptr;
  recoveryEnded_.wake();
}

void File::noteSuspended() {
  auto attr = kj::heap<Attr>();
  putWithStuckWrites(*attr);
  suspendedAs_ = kj::mv(attr);
}

void File::putWithStuckWrites(Attr& attr) const {
  if (!isSuspended()) {
    contents_.putInto(attr);
    attr.size = io_->answeredEnd(map().size());
    return;
  }
  attr.size = suspendedAs_->size;
  attr.allocated = suspendedAs_->allocated;
  attr.mtime = suspendedAs_->mtime;
  attr.ctime = std::max(attr.ctime, suspendedAs_->ctime);
}

kj::Promise<void> File::recovered() {
  if (!recovering_) return kj::READY_NOW;
  return recoveryEnded_.next().then(
      [self = kj::addRef(*this)]() mutable { return self->recovered(); });
}

void File::setLinks(uint32_t count) {
  unlinked_ = count == 0;
  if (!changesAtUnlink_) changesAtUnlink_ = changes_;
  if (unlinked_) errors_.discarded();
}

// --- the kernel ---

std::optional<uint64_t> File::answeredSize() const {
  if (!held() || recovering_) return std::nullopt;
  return io_->answeredEnd(contents_.map().size());
}

bool File::kernelKnowsSize() const {
  // From its own writes, and it has no pages that a reply would have to drop.
  if (!held() || lease_->leaving() || recovering_ || !io_->allAnswered()) return false;
  bool matters = isOpen() && side_.caches != nullptr;
  return kernel_->isSettled() && (!matters || kernel_->view().finalSize().is(*answeredSize()));
}

bool File::mayReportEarlyWrites(int32_t tid) const {
  if (io_->idle() || !kernelKnowsSize() || !contents_.map().complete()) return false;
  if (!isOpen()) return true;
  // The kernel takes the size from a WRITE's reply only when the writing thread runs again.
  bool writersHaveRun = !isOpenForWrite() || io_->allAnsweredTo(tid);
  return writersHaveRun && (side_.caches == nullptr || kernel_->view().size().isExact());
}

bool File::knowsEarlyWrites() const {
  if (!held() || recovering_) return false;
  // A write goes on after its caller has been killed.
  if (!kernel_->hasCalls() && io_->any(PendingIo::Which::UNANSWERED, *answeredSize())) return false;
  if (map().complete()) return true;
  auto isKnown = [this](uint64_t offset) {
    return map().groupKnown(BlockMap::groupOf(offset / map().blockBytes()));
  };
  return std::ranges::all_of(io_->earlyWrites(), [&](const auto& range) {
    return isKnown(range.first) && isKnown(range.second - 1);
  });
}

void File::putWithEarlyWrites(Attr& attr) {
  contents_.putInto(attr);
  attr.size = io_->answeredEnd(map().size());
  // Archivers take a file without blocks for one large hole.
  attr.allocated += growthWith(0, 0);
}

uint64_t File::growthWith(uint64_t offset, uint64_t bytes) {
  uint64_t blockBytes = map().blockBytes(), growth = 0;
  std::map<uint64_t, std::pair<UnitSet, uint32_t>> blocks;  // the units written, and their end
  auto add = [&](uint64_t from, uint64_t end) {
    for (auto index = from / blockBytes; from < end; from = ++index * blockBytes) {
      auto to = static_cast<uint32_t>(kj::min(end - index * blockBytes, blockBytes));
      auto& [units, last] = blocks[index];
      units |= unitRange(from % blockBytes / kUnitBytes, unitsUpTo(to));
      last = kj::max(last, to);
    }
  };
  std::pair run(offset, offset + bytes);
  for (auto [from, end] : io_->earlyWrites()) {
    if (from != run.second) add(std::exchange(run.first, from), run.second);
    run.second = end;
  }
  add(run.first, run.second);
  for (auto& [index, block] : blocks) growth += map().growth(index, block.first, block.second);
  return growth;
}

}  // namespace dfs
