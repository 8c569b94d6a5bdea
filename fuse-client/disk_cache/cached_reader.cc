#include "fuse-client/disk_cache/cached_reader.h"

#include "common/base/checksum.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kFetchesMax = 8;  // for one read; more mismatches are fetched as one range

std::vector<BlockRange> mismatches(BlockRange range, const CacheDisk::Contents& cached,
                                   const std::vector<StoreReader::Checksum>& checksums) {
  std::vector<BlockRange> wrong;
  uint32_t at = 0;
  for (auto [sum, bytes] : checksums) {
    auto part = cached.data.slice(at, std::min(at + bytes, range.bytes));
    auto found = bytes == kUnitBytes ? cached.sums[at / kUnitBytes] : paddedChecksum(part, bytes);
    if (found != sum) {
      if (wrong.empty() || wrong.back().end() != range.offset + at)
        wrong.push_back({range.block, range.offset + at, 0});
      wrong.back().bytes += part.size();
    }
    at += bytes;
  }
  if (wrong.size() <= kFetchesMax) return wrong;
  return {{range.block, wrong.front().offset, wrong.back().end() - wrong.front().offset}};
}

}  // namespace

Task<CachedReader::Data> CachedReader::fetch(BlockRange range, uint64_t viewMin, bool replaces) {
  auto data = co_await stores_.read(range.block, range.offset, range.bytes, viewMin);
  if (data.ok()) cache_.insert(range.block, range.offset, *data, replaces);
  co_return kj::mv(data);
}

kj::Promise<CachedReader::Data> CachedReader::bypass(BlockRange range, uint64_t viewMin) {
  cache_.noteBypass(range.bytes);
  return stores_.read(range.block, range.offset, range.bytes, viewMin);
}

Task<std::vector<CachedReader::Validated>> CachedReader::validate(
    std::vector<BlockRange> ranges, std::vector<CacheDisk::Read> reads, uint64_t viewMin) {
  std::vector<Validated> all(ranges.size());
  if (ranges.empty()) co_return kj::mv(all);
  auto reading = cache_.read(kj::mv(reads));
  auto checksums = co_await stores_.checksums(ranges, viewMin);
  auto contents = co_await kj::mv(reading);
  for (size_t i = 0; i < contents.size(); ++i) {
    if (checksums[i].empty()) continue;
    all[i].wrong = mismatches(ranges[i], contents[i], checksums[i]);
    all[i].data = kj::mv(contents[i].data);
  }
  co_return kj::mv(all);
}

Task<CachedReader::Data> CachedReader::readRange(BlockRange range, uint64_t viewMin) {
  if (cache_.isLoading()) co_await cache_.loaded();
  auto head = range.offset % kUnitBytes;
  std::vector<BlockRange> aligned{{range.block, range.offset - head, range.bytes + head}};
  std::vector<CacheDisk::Read> reads{cache_.locate(aligned[0])};
  if (reads[0].extents.empty()) co_return co_await fetch(range, viewMin, false);
  auto validated = co_await validate(aligned, kj::mv(reads), viewMin);
  auto data = kj::mv(validated[0].data);
  auto wrong = kj::mv(validated[0].wrong);
  if (data == nullptr) co_return co_await bypass(range, viewMin);
  if (!wrong.empty() && wrong[0].bytes >= std::min(aligned[0].bytes, kReadBytesMax + 1))
    co_return co_await fetch(range, viewMin, true);

  std::vector<kj::Promise<Data>> fetches;
  fetches.reserve(wrong.size());
  for (auto part : wrong) fetches.push_back(fetch(part, viewMin, true));
  auto hitBytes = range.bytes;
  for (size_t i = 0; i < wrong.size(); ++i) {
    auto part = co_await kj::mv(fetches[i]);
    // Only a read of the whole range tells what an error or a short block means for it.
    if (!part.ok() || part->size() != wrong[i].bytes) co_return co_await bypass(range, viewMin);
    std::ranges::copy(*part, &data[wrong[i].offset - aligned[0].offset]);
    hitBytes -= std::min(hitBytes, wrong[i].bytes);
  }
  cache_.noteHit(hitBytes);
  auto wanted = data.slice(head, data.size());
  co_return wanted.attach(kj::mv(data));
}

Task<kj::Array<kj::Array<kj::byte>>> CachedReader::readAllSmall(std::vector<BlockRange> blocks,
                                                                uint64_t viewMin) {
  if (cache_.isLoading()) co_await cache_.loaded();
  std::vector<BlockRange> cached, missing;
  std::vector<CacheDisk::Read> reads;
  std::vector<bool> isCached;
  for (auto block : blocks) {
    auto read = cache_.locate(block);
    isCached.push_back(!read.extents.empty());
    (isCached.back() ? cached : missing).push_back(block);
    if (isCached.back()) reads.push_back(kj::mv(read));
  }
  auto fetching = stores_.readSmall(kj::mv(missing), viewMin);
  auto validated = co_await validate(kj::mv(cached), kj::mv(reads), viewMin);
  auto fetched = co_await kj::mv(fetching);

  auto contents = kj::heapArray<kj::Array<kj::byte>>(blocks.size());
  auto* nextFetched = fetched.begin();
  auto nextValidated = validated.begin();
  for (size_t i = 0; i < blocks.size(); ++i) {
    if (!isCached[i]) {
      contents[i] = kj::mv(*nextFetched++);
      cache_.insert(blocks[i].block, 0, contents[i], false);
    } else if (auto& one = *nextValidated++; one.wrong.empty()) {
      contents[i] = kj::mv(one.data);
      cache_.noteHit(contents[i].size());
    }
  }
  co_return kj::mv(contents);
}

}  // namespace dfs
