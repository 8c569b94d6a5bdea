#include "fuse-client/file/contents.h"

#include "common/posix/file_time.h"

#include <algorithm>

namespace dfs {

void Contents::take(schema::Attr::Reader attr) {
  publishedSize_ = attr.getSize();
  quota_ = InodeId(attr.getQuota());
  policy_ = fromWire(attr.getPolicy());
  allocatedBase_ = attr.getAllocated();
  takeTimes(attr);
  dataDirty_ = false;
}

void Contents::takeTimes(schema::Attr::Reader attr) {
  mtime_ = publishedMtime_ = fromWire(attr.getMtime());
  knownCtime_ = fromWire(attr.getCtime());
  mtimeSet_ = mtime_ > knownCtime_;
  mtimeDirty_ = false;
}

void Contents::written(uint64_t nowMs) {
  if (dirtySinceMs_ == 0) dirtySinceMs_ = nowMs;
  dataDirty_ = true;
}

void Contents::modified(const Time& at, uint64_t nowMs, bool append) {
  appendsOnly_ = append && appendsOnly_.value_or(true);
  written(nowMs);
  mtime_ = at;
  mtimeDirty_ = true;
  mtimeSet_ = false;
}

void Contents::writtenBy(std::optional<Author> author) {
  author_ = std::exchange(hasWrites_, true) && author_ != author ? std::nullopt : author;
}

void Contents::addWritten(Written written, uint64_t storeWritesBefore) {
  ++storeWrites_;
  if (!written.synced) {
    unsynced_[kj::mv(written.stamp)] = storeWrites_;
    return;
  }
  auto same = unsynced_.find(written.stamp);
  if (same != unsynced_.end() && same->second <= storeWritesBefore) unsynced_.erase(same);
}

bool Contents::hasUnsyncedOutside(ChainId chain) const {
  return !unsynced_.empty() &&
         (unsynced_.begin()->first.chain != chain || unsynced_.rbegin()->first.chain != chain);
}

void Contents::changed(schema::Attr::Reader attr) {
  takeTimes(attr);
  allocatedBase_ = attr.getAllocated();
  map_.clearDelta();
}

void Contents::resized(uint64_t size) {
  map_.resize(size);
  publishedSize_ = size;
  metadataDurable_ = false;
}

void Contents::putInto(Attr& attr) const {
  attr.mtime = mtime_;
  if (!mtimeSet_ && attr.ctime < attr.mtime) attr.ctime = attr.mtime;
  attr.allocated =
      static_cast<uint64_t>(static_cast<int64_t>(allocatedBase_) + map_.allocatedDelta());
}

Time Contents::nextMtime(const Time& now) const {
  return mtimeSet_ ? now : timeOfChange(mtime_, now);
}

std::vector<BlockId> Contents::unpublishedBlocks() const {
  std::vector<BlockId> blocks;
  for (auto index : map_.dirty()) blocks.push_back(map_.blockOf(index));
  blocks.insert(blocks.end(), replaced_.begin(), replaced_.end());
  return blocks;
}

void Contents::addCharge(QuotaCharge charge) {
  if (charges_.empty() || !charges_.back().absorb(charge)) charges_.push_back(kj::mv(charge));
}

void Contents::abandonProvisional(uint64_t epoch) {
  auto block = std::exchange(provisional_, {});
  auto isBeside = [&](BlockId other) { return other != block && other.chain() == block.chain(); };
  bool isAlone =
      std::ranges::none_of(replaced_, isBeside) &&
      std::ranges::none_of(map_.rows(), isBeside, [](auto& one) { return one.second.block; });
  replaced_.push_back(block);
  if (!isAlone) return;
  std::erase_if(unsynced_, [&](auto& one) {
    return one.first.chain == block.chain() && one.first.epoch == epoch;
  });
}

std::set<ChainId> Contents::unsyncedChains() const {
  std::set<ChainId> chains;
  for (const auto* writes : {&unsynced_, &syncing_}) {
    for (const auto& [stamp, number] : *writes) chains.insert(stamp.chain);
  }
  return chains;
}

std::vector<ChainId> Contents::beginSync() {
  syncing_.merge(unsynced_);
  unsynced_.clear();
  std::vector<ChainId> chains;
  for (auto& [stamp, number] : syncing_) {
    if (chains.empty() || chains.back() != stamp.chain) chains.push_back(stamp.chain);
  }
  return chains;
}

bool Contents::endSync(const SyncStamps& synced) {
  auto isLost = [&synced](auto& one) {
    return synced.contains(one.first.chain) && !covered(one.first, synced);
  };
  if (std::ranges::any_of(syncing_, isLost)) return false;
  syncing_.clear();
  return true;
}

bool Contents::mayHaveLostWrites(const View& view, ChainId chain) const {
  auto isOfOldEpoch = [&](auto& one) {
    if (chain && chain != one.first.chain) return false;
    const auto* now = view.chain(one.first.chain);
    return now == nullptr || now->epoch != one.first.epoch;
  };
  return std::ranges::any_of(unsynced_, isOfOldEpoch) ||
         std::ranges::any_of(syncing_, isOfOldEpoch);
}

Contents::Publish Contents::beginPublish() {
  provisional_ = {};
  Publish publish{.replaced = replaced_,
                  .journalMark = journal_.mark(),
                  .size = map_.size(),
                  .mtime = mtime_,
                  .setMtime = mtimeDirty_,
                  .appendsOnly = appendsOnly_.value_or(false),
                  .dataDirty = std::exchange(dataDirty_, false),
                  .charges = std::exchange(charges_, {})};
  auto changed = map_.dirty();
  changed.insert(map_.recounted().begin(), map_.recounted().end());
  for (auto index : changed) publish.rows.push_back({index, map_.rows().at(index)});
  return publish;
}

void Contents::sendingPart(uint64_t size, const Time& mtime) {
  sentSize_ = size;
  sentMtime_ = mtime;
}

void Contents::failPublish(Publish& publish) {
  dataDirty_ = dataDirty_ || publish.dataDirty;
  for (auto& charge : publish.charges) addCharge(kj::mv(charge));
}

bool Contents::endPublish(const Publish& publish, const Time& mtime) {
  publishedMtime_ = mtime;
  hasPublishedWrite_ = hasPublishedWrite_ || publish.setMtime;
  journal_.trim(publish.journalMark);
  for (auto block : publish.replaced) std::erase(replaced_, block);
  if (!(mtime_ == publish.mtime)) return false;
  mtimeDirty_ = false;
  if (!publish.setMtime || mtime == publish.mtime) return false;
  mtime_ = mtime;  // the cluster's clock was wrong at the write
  return true;
}

Contents::Baseline Contents::baseline() const {
  return {publishedSize_, sentSize_, publishedMtime_, knownCtime_, sentMtime_, mtimeDirty_};
}

bool Contents::Baseline::matches(const Contents& now) const {
  if (now.publishedSize_ == size && (size == 0 || now.mtime_ == mtime)) return true;
  return now.publishedSize_ == sentSize && now.mtime_ == sentMtime;
}

void Contents::restore(const Baseline& baseline, uint32_t blockBytes) {
  publishedSize_ = baseline.size;
  sentSize_ = baseline.sentSize;
  publishedMtime_ = baseline.mtime;
  knownCtime_ = baseline.ctime;
  sentMtime_ = baseline.sentMtime;
  mtimeDirty_ = baseline.mtimeDirty && !journal_.empty();
  mtime_ = mtimeDirty_ ? journal_.lastMtime() : publishedMtime_;
  map_.reset(std::max(publishedSize_, journal_.end()), blockBytes, false);
}

}  // namespace dfs
