#include "fuse-client/disk_cache/cache_index.h"

#include "common/base/checksum.h"

#include <algorithm>

namespace dfs::disk_cache {

Segment& CacheIndex::add(const SegmentName& name) {
  auto place = segments_.insert(segments_.end(), {name, name.text(), name.indexBytes()});
  byFile_[place->file] = place;
  capacity_ += name.capacity;
  return *place;
}

void CacheIndex::rename(Segment& segment, const SegmentName& name) {
  auto place = byFile_.extract(segment.file).mapped();
  segment.name = name;
  segment.file = name.text();
  byFile_[segment.file] = place;
}

void CacheIndex::remove(Segment& segment) {
  for (auto block : segment.blocks) {
    for (auto i = extents_.lower_bound({block, 0}); i != extents_.end() && i->first.first == block;)
      i = i->second.segment == &segment ? extents_.erase(i) : std::next(i);
  }
  capacity_ -= segment.name.capacity;
  segments_.erase(byFile_.extract(segment.file).mapped());
}

Segment* CacheIndex::find(const std::string& file) {
  auto found = byFile_.find(file);
  return found == byFile_.end() ? nullptr : &*found->second;
}

void CacheIndex::use(Segment& segment, uint32_t nowSec) {
  segment.lastUse = now();
  segment.usedSec = nowSec;
  segments_.splice(segments_.end(), segments_, byFile_.at(segment.file));
}

void CacheIndex::sortByUsedSec() {
  segments_.sort([](const Segment& a, const Segment& b) {
    return std::pair(a.lastUse, a.usedSec) < std::pair(b.lastUse, b.usedSec);
  });
}

CacheIndex::Extents::iterator CacheIndex::firstEndingAfter(BlockId block, uint32_t offset) {
  auto next = extents_.lower_bound({block, offset});
  if (next == extents_.begin()) return next;
  auto& [key, extent] = *std::prev(next);
  return key.first == block && key.second + extent.bytes > offset ? std::prev(next) : next;
}

void CacheIndex::insert(BlockRange range, Segment& segment, uint32_t position) {
  auto block = range.block;
  auto end = range.offset + unitsTouched(range.offset, range.bytes) * kUnitBytes;
  auto next = firstEndingAfter(block, range.offset);
  while (next != extents_.end() && next->first < Key(block, end)) {
    auto from = next->first.second;
    auto old = next->second;
    if (from + old.bytes > end)
      extents_[{block, end}] = {old.segment, old.position + end - from, from + old.bytes - end};
    if (from < range.offset) {
      (next++)->second.bytes = range.offset - from;
    } else {
      next = extents_.erase(next);
    }
  }
  if (segment.blocks.empty() || segment.blocks.back() != block) segment.blocks.push_back(block);
  if (next != extents_.begin()) {
    auto& [key, before] = *std::prev(next);
    if (key.first == block && key.second + before.bytes == range.offset &&
        before.segment == &segment && before.position + before.bytes == position) {
      before.bytes += range.bytes;
      return;
    }
  }
  extents_.emplace_hint(next, Key(block, range.offset), Extent{&segment, position, range.bytes});
}

CacheDisk::Read CacheIndex::locate(BlockRange range, uint32_t nowSec) {
  CacheDisk::Read read{range.bytes};
  for (auto i = firstEndingAfter(range.block, range.offset);
       i != extents_.end() && i->first < Key(range.block, range.end()); ++i) {
    auto start = i->first.second;
    auto [segment, position, bytes] = i->second;
    auto from = std::max(start, range.offset);
    auto to = std::min(start + bytes, range.end());
    read.extents.push_back(
        {segment->file, position + from - start, from - range.offset, to - from});
    use(*segment, nowSec);
  }
  return read;
}

}  // namespace dfs::disk_cache
