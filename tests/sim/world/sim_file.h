#pragma once
// One file of a simulated disk: pages as they are in the cache, and what the platter has where that
// differs. Copies of a disk share their pages until one of them writes there.

#include "common/host/file_write.h"
#include "tests/sim/world/sim_random.h"

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

namespace dfs {

class SimFile {
 public:
  static constexpr uint64_t kPage = 4096;
  static constexpr uint64_t kSector = 512;
  using Data = std::array<kj::byte, kPage>;
  using Page = std::shared_ptr<Data>;  // null: zeros

  uint64_t size = 0;
  bool hasUnreportedError = false;  // of a write-back: the next sync fails, in any process

  void write(uint64_t offset, Bytes data) {
    ++generation_;
    heal(offset, data.size());
    size_t done = 0;
    while (done < data.size()) {
      uint64_t number = (offset + done) / kPage;
      uint64_t in = (offset + done) % kPage;
      size_t n = kj::min(kPage - in, data.size() - done);
      // Logs are filled with zeros in advance; these need no memory.
      if (!allZero(data.slice(done, done + n)) || pages_.contains(number)) {
        memcpy(touch(number).data() + in, data.begin() + done, n);
      }
      done += n;
    }
    size = kj::max(size, offset + data.size());
    reserve(offset, data.size());
  }

  size_t read(uint64_t offset, kj::ArrayPtr<kj::byte> into) const {
    if (offset >= size) return 0;
    size_t most = kj::min(into.size(), size - offset);
    for (size_t done = 0; done < most;) {
      uint64_t number = (offset + done) / kPage;
      uint64_t in = (offset + done) % kPage;
      size_t n = kj::min(kPage - in, most - done);
      auto found = pages_.find(number);
      if (found == pages_.end() || !found->second) {
        memset(into.begin() + done, 0, n);
      } else {
        memcpy(into.begin() + done, found->second->data() + in, n);
      }
      done += n;
    }
    return most;
  }

  void truncate(uint64_t bytes) {
    ++generation_;
    if (bytes < size) zero(bytes, size - bytes);
    size = bytes;
    release(bytes, ~uint64_t(0) - bytes);
  }

  void zero(uint64_t offset, uint64_t bytes) {
    ++generation_;
    heal(offset, bytes);
    uint64_t end = offset + bytes;
    for (auto it = pages_.lower_bound(offset / kPage);
         it != pages_.end() && it->first * kPage < end; ++it) {
      uint64_t from = kj::max(offset, it->first * kPage);
      uint64_t to = kj::min(end, (it->first + 1) * kPage);
      auto& page = touch(it->first);
      memset(page.data() + from % kPage, 0, to - from);
    }
  }

  // A sync in two halves: what it covers is fixed when it begins.
  struct Sync {
    uint64_t generation;
    uint64_t size;
    std::map<uint64_t, Page> dirty;
  };
  Sync beginSync() const {
    Sync sync{generation_, size, {}};
    for (auto& [number, old] : platter_) {
      auto found = pages_.find(number);
      sync.dirty.emplace(number, found == pages_.end() ? nullptr : found->second);
    }
    return sync;
  }
  void endSync(const Sync& sync, bool isLie = false) {
    if (isLie && !sizeBeforeLies_) sizeBeforeLies_ = platterSize_;
    for (auto& [number, page] : sync.dirty) {
      if (unwritten_.contains(number)) unwritten_[number] = page;  // a later flush has failed
      auto found = platter_.find(number);
      if (found == platter_.end()) continue;
      if (isLie) beforeLies_.try_emplace(number, found->second);
      stale_[number] = found->second;
      if (changed_[number] <= sync.generation) {
        platter_.erase(found);
        changed_.erase(number);
      } else {
        found->second = page;
      }
    }
    platterSize_ = sync.size;
  }

  bool isDirty() const { return !platter_.empty(); }
  void failWriteBack(SimRandom& random) {
    // All dirty pages, or some, miss the platter. They stay readable and count as clean.
    bool all = random.chance(50);
    std::erase_if(platter_, [&](auto& page) {
      if (!all && random.chance(50)) return false;
      unwritten_[page.first] = page.second;
      changed_.erase(page.first);
      return true;
    });
  }
  void evictCleanPages() {
    for (auto& [number, old] : unwritten_) pages_[number] = old;
    unwritten_.clear();
  }
  void drainDriveCache() {
    beforeLies_.clear();
    sizeBeforeLies_.reset();
  }

  void powerCut(SimRandom& random) {
    evictCleanPages();
    for (auto& [number, old] : beforeLies_) platter_[number] = old;
    platterSize_ = sizeBeforeLies_.value_or(platterSize_);
    drainDriveCache();
    hasUnreportedError = false;
    // Each write that was not synced is kept, dropped or torn; so is the size, where a longer file
    // has zeros in what was not kept.
    uint64_t mood = random.below(4);  // all dropped, all kept, or a mixture
    for (auto& [number, old] : platter_) {
      auto& page = pages_[number];
      if (mood == 0) page = old;
      if (mood <= 1) continue;
      auto& own = ownOf(page);
      for (uint64_t at = 0; at < kPage; at += kSector) {
        if (random.chance(50)) continue;
        old ? memcpy(own.data() + at, old->data() + at, kSector) : memset(own.data() + at, 0, kSector);
      }
    }
    bool keepSize = mood == 0 ? false : mood == 1 ? true : random.chance(50);
    if (!keepSize && size != platterSize_) {
      if (platterSize_ < size) {
        pages_.erase(pages_.upper_bound(platterSize_ / kPage), pages_.end());
        auto last = pages_.find(platterSize_ / kPage);
        if (last != pages_.end()) {
          memset(ownOf(last->second).data() + platterSize_ % kPage, 0, kPage - platterSize_ % kPage);
        }
      }
      size = platterSize_;
    }
    platterSize_ = size;
    platter_.clear();
    changed_.clear();
  }

  bool flip(uint64_t offset, uint8_t bit) {
    if (offset >= size) return false;
    ownOf(pages_[offset / kPage])[offset % kPage] ^= kj::byte(1u << bit);
    auto old = platter_.find(offset / kPage);
    if (old != platter_.end()) ownOf(old->second)[offset % kPage] ^= kj::byte(1u << bit);
    old = unwritten_.find(offset / kPage);
    if (old != unwritten_.end()) ownOf(old->second)[offset % kPage] ^= kj::byte(1u << bit);
    return true;
  }

  void revert(uint64_t offset, bool toZeros) {
    // The platter has lost the last write to this page, or all of it.
    auto number = offset / kPage;
    auto unsynced = platter_.find(number);
    pages_[number] = toZeros                      ? nullptr
                     : unsynced != platter_.end() ? unsynced->second
                                                  : stale_[number];
    if (unsynced != platter_.end()) unsynced->second = pages_[number];
  }
  void makeUnreadable(uint64_t offset) { unreadable_.insert(offset / kPage); }
  bool isReadable(uint64_t offset, uint64_t bytes) const {
    auto bad = unreadable_.lower_bound(offset / kPage);
    return bad == unreadable_.end() || *bad * kPage >= offset + bytes;
  }
  bool isWritable(uint64_t offset, uint64_t bytes) const {
    // The kernel reads a page of which a part is to stay.
    auto end = offset + bytes;
    return (offset % kPage == 0 || isReadable(offset, 1)) &&
           (end % kPage == 0 || end >= size || isReadable(end, 1));
  }
  std::vector<uint64_t> writtenPages() const {
    std::vector<uint64_t> offsets;
    for (auto& [number, page] : pages_) {
      if (page && number * kPage < size && !allZero(kj::arrayPtr(page->data(), kPage)))
        offsets.push_back(number * kPage);
    }
    return offsets;
  }

  // Space, in bytes that are taken: intervals [start, end).
  uint64_t taken() const { return taken_; }
  uint64_t wouldTake(uint64_t offset, uint64_t bytes) const {
    uint64_t more = bytes;
    uint64_t end = offset + bytes;
    auto it = intervals_.upper_bound(offset);
    if (it != intervals_.begin()) --it;
    for (; it != intervals_.end() && it->first < end; ++it) {
      uint64_t from = kj::max(offset, it->first);
      uint64_t to = kj::min(end, it->second);
      if (from < to) more -= to - from;
    }
    return more;
  }
  void reserve(uint64_t offset, uint64_t bytes) {
    if (bytes == 0) return;
    uint64_t start = offset, end = offset + bytes;
    taken_ += wouldTake(offset, bytes);
    auto it = intervals_.upper_bound(start);
    if (it != intervals_.begin()) {
      auto before = std::prev(it);
      if (before->second >= start) it = before;
    }
    while (it != intervals_.end() && it->first <= end) {
      start = kj::min(start, it->first);
      end = kj::max(end, it->second);
      it = intervals_.erase(it);
    }
    intervals_[start] = end;
  }
  void release(uint64_t offset, uint64_t bytes) {
    uint64_t end = offset + bytes;
    auto it = intervals_.upper_bound(offset);
    if (it != intervals_.begin()) --it;
    while (it != intervals_.end() && it->first < end) {
      uint64_t from = it->first, to = it->second;
      if (to <= offset) {
        ++it;
        continue;
      }
      it = intervals_.erase(it);
      taken_ -= kj::min(to, end) - kj::max(from, offset);
      if (from < offset) intervals_[from] = offset;
      if (to > end) intervals_[end] = to;
    }
  }

 private:
  static Data& ownOf(Page& page) {
    // To write to.
    if (!page) page = std::make_shared<Data>();
    if (page.use_count() > 1) page = std::make_shared<Data>(*page);
    return *page;
  }

  void heal(uint64_t offset, uint64_t bytes) {
    std::erase_if(unreadable_, [&](uint64_t page) {
      return page * kPage >= offset && std::min((page + 1) * kPage, size) <= offset + bytes;
    });
  }

  Data& touch(uint64_t number) {
    auto& page = pages_[number];
    platter_.insert(unwritten_.extract(number));
    platter_.try_emplace(number, page);
    changed_[number] = generation_;
    return ownOf(page);
  }

  std::map<uint64_t, Page> pages_;        // as read
  std::map<uint64_t, Page> platter_;      // pages that were not synced: what lies below
  std::map<uint64_t, uint64_t> changed_;  // their last write's generation
  std::map<uint64_t, Page> stale_;        // what the platter had before the last sync of a page
  std::map<uint64_t, Page> unwritten_;    // clean pages whose write-back failed: what lies below
  std::map<uint64_t, Page> beforeLies_;   // pages in the drive's cache: what lies below
  std::optional<uint64_t> sizeBeforeLies_;
  std::set<uint64_t> unreadable_;
  uint64_t platterSize_ = 0;
  uint64_t generation_ = 0;
  std::map<uint64_t, uint64_t> intervals_;
  uint64_t taken_ = 0;
};

}  // namespace dfs
