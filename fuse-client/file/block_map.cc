#include "fuse-client/file/block_map.h"

#include <kj/debug.h>

#include <utility>

namespace dfs {
namespace {

HoleMap holesAfter(const FileRow& row, uint32_t end, const UnitSet& filled,
                   const UnitSet& punched) {
  auto holes = row.holes.units() | punched | unitRange(unitsUpTo(row.end), kUnitsPerBlock);
  return HoleMap(holes & ~filled & unitRange(0, unitsUpTo(end)));
}

}  // namespace

void BlockMap::reset(uint64_t size, uint32_t blockBytes, bool complete) {
  *this = BlockMap();
  size_ = size;
  blockBytes_ = blockBytes == 0 ? kBlockBytes : blockBytes;
  complete_ = complete;
}

uint64_t BlockMap::storedBytes() const {
  uint64_t sum = 0;
  for (auto& [index, row] : rows_) sum += row.end;
  return sum;
}

std::vector<ReadSlice> BlockMap::slices(uint64_t offset, uint32_t bytes) const {
  std::vector<ReadSlice> result;
  if (offset >= size_) return result;
  uint64_t left = kj::min(uint64_t(bytes), size_ - offset);
  while (left > 0) {
    ReadSlice slice;
    slice.index = offset / blockBytes_;
    slice.from = static_cast<uint32_t>(offset % blockBytes_);
    slice.bytes = static_cast<uint32_t>(kj::min(left, uint64_t(blockBytes_ - slice.from)));
    auto found = rows_.find(slice.index);
    if (found != rows_.end() && found->second.end > slice.from) {
      slice.block = found->second.block;
      slice.stored = kj::min(slice.bytes, found->second.end - slice.from);
    }
    offset += slice.bytes;
    left -= slice.bytes;
    result.push_back(slice);
  }
  return result;
}

WritePlan BlockMap::plan(uint64_t index, uint32_t to) const {
  WritePlan plan;
  plan.clearFrom = blockBytes_;
  auto found = rows_.find(index);
  if (found == rows_.end()) return plan;
  plan.old = found->second;
  if (plan.old.shared) return plan;
  plan.block = plan.old.block;
  // What lies past the end means nothing, wherever it came from: cleared before it could show.
  if (to > plan.old.end) plan.clearFrom = plan.old.end;
  return plan;
}

uint32_t BlockMap::growth(uint64_t index, const UnitSet& units, uint32_t to) const {
  auto found = rows_.find(index);
  auto row = found == rows_.end() ? FileRow() : found->second;
  auto end = kj::max(row.end, to);
  return holesAfter(row, end, units, {}).allocated(end) - row.allocated();
}

void BlockMap::reshape(FileRow& row, uint32_t end, HoleMap holes) {
  delta_ += int64_t{holes.allocated(end)} - row.allocated();
  row.end = end;
  row.holes = kj::mv(holes);
}

void BlockMap::written(uint64_t index, BlockId block, uint32_t to, const UnitSet& filled,
                       const UnitSet& punched) {
  auto& row = rows_[index];
  auto end = kj::max(row.end, to);
  KJ_ASSERT(end > 0 && end <= blockBytes_, end);
  if (row.block != block || end > row.end) {
    published_.try_emplace(index, row);
    row.block = block;
    row.shared = false;
    dirty_.insert(index);
  }
  auto holes = holesAfter(row, end, filled, punched);
  if (holes != row.holes) recounted_.insert(index);
  reshape(row, end, kj::mv(holes));
  size_ = kj::max(size_, index * blockBytes_ + end);
}

void BlockMap::shorten(uint64_t index, uint32_t end) {
  if (auto row = rows_.find(index); row != rows_.end() && row->second.end > end)
    reshape(row->second, end, row->second.holes.below(end));
  if (auto old = published_.find(index); old != published_.end() && old->second.end > end) {
    old->second.end = end;
    old->second.holes = old->second.holes.below(end);
  }
}

std::map<uint64_t, FileRow> BlockMap::publishedRows() const {
  auto rows = published_;
  rows.insert(rows_.begin(), rows_.end());
  std::erase_if(rows, [](auto& one) { return one.second.end == 0; });
  return rows;
}

BlockId BlockMap::blockOf(uint64_t index) const {
  auto found = rows_.find(index);
  return found == rows_.end() ? BlockId() : found->second.block;
}

void BlockMap::resize(uint64_t size) {
  if (size < size_) {
    uint64_t last = size / blockBytes_;
    auto within = static_cast<uint32_t>(size % blockBytes_);
    punch(within > 0 ? last + 1 : last, UINT64_MAX);
    if (within > 0) shorten(last, within);
  }
  size_ = size;
}

std::map<uint64_t, FileRow>::iterator BlockMap::drop(std::map<uint64_t, FileRow>::iterator row) {
  delta_ -= row->second.allocated();
  recounted_.erase(row->first);
  dirty_.erase(row->first);
  published_.erase(row->first);
  return rows_.erase(row);
}

void BlockMap::punch(uint64_t first, uint64_t end) {
  ++cuts_;
  for (auto i = rows_.lower_bound(first); i != rows_.end() && i->first < end;) i = drop(i);
}

void BlockMap::cut(uint64_t index, uint32_t end) {
  auto found = rows_.find(index);
  if (found == rows_.end() || found->second.end <= end) return;
  KJ_ASSERT(end > 0, index);
  shorten(index, end);
  dirty_.insert(index);
}

void BlockMap::relocate(uint64_t index, BlockId block) {
  auto& row = rows_.at(index);
  row.block = block;
  row.shared = false;
}

void BlockMap::share(uint64_t first, uint64_t count) {
  ++cuts_;  // rows that were asked for before do not say it yet
  auto i = rows_.lower_bound(first);
  for (; i != rows_.end() && i->first - first < count; ++i) i->second.shared = true;
}

void BlockMap::clone(const BlockMap& from, uint64_t fromFirst, uint64_t count, uint64_t toFirst,
                     uint64_t size) {
  std::vector<std::pair<uint64_t, FileRow>> copies;
  auto i = from.rows_.lower_bound(fromFirst);
  for (; i != from.rows_.end() && i->first - fromFirst < count; ++i) {
    copies.push_back({i->first - fromFirst + toFirst, i->second});
  }
  punch(toFirst, toFirst + count);
  size_ = kj::max(size_, size);
  for (auto& [index, row] : copies) {
    if (index * blockBytes_ >= size_) break;
    row.shared = true;
    row.end = static_cast<uint32_t>(kj::min(uint64_t(row.end), size_ - index * blockBytes_));
    row.holes = row.holes.below(row.end);
    delta_ += row.allocated();
    rows_[index] = row;
  }
}

uint32_t BlockMap::endOf(uint64_t index) const {
  auto found = rows_.find(index);
  return found == rows_.end() ? 0 : found->second.end;
}

uint64_t BlockMap::dataEnd(uint64_t index, const FileRow& row) const {
  uint64_t whole = (uint64_t(row.end) + kUnitBytes - 1) / kUnitBytes * kUnitBytes;
  return kj::min(size_, index * blockBytes_ + kj::min(whole, uint64_t(blockBytes_)));
}

kj::Maybe<uint64_t> BlockMap::nextData(uint64_t offset) const {
  for (auto i = rows_.lower_bound(offset / blockBytes_); i != rows_.end(); ++i) {
    if (dataEnd(i->first, i->second) > offset) return kj::max(offset, i->first * blockBytes_);
  }
  return nullptr;
}

uint64_t BlockMap::nextHole(uint64_t offset) const {
  while (offset < size_) {
    auto index = offset / blockBytes_;
    auto found = rows_.find(index);
    if (found == rows_.end()) return offset;
    auto end = dataEnd(index, found->second);
    if (end <= offset) return offset;
    offset = end;
    if (end % blockBytes_ != 0) break;
  }
  return kj::min(offset, size_);
}

void BlockMap::clean(uint64_t index, const FileRow& published) {
  auto found = rows_.find(index);
  auto& row = found == rows_.end() ? published : found->second;
  if (row.block == published.block && row.end == published.end) {
    dirty_.erase(index);
    published_.erase(index);
  } else {
    published_[index] = published;
    shorten(index, row.end);
  }
  if (row.holes == published.holes) {
    recounted_.erase(index);
  } else {
    recounted_.insert(index);
  }
}

}  // namespace dfs
