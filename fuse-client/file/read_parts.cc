#include "fuse-client/file/read_parts.h"

#include <cstring>

namespace dfs {

void ReadParts::addStored(uint32_t bytes, kj::Promise<ReadResult> data) {
  auto checked = data.then([bytes](ReadResult&& result) -> ReadResult {
    // The row promises more than the block holds: never zeros for that.
    if (result.ok() && result->size() != bytes) return Errno::NO_BLOCK;
    return kj::mv(result);
  });
  parts_.push_back({bytes, kj::mv(checked)});
}

void ReadParts::addZeros(uint32_t bytes) {
  if (bytes > 0) parts_.push_back({bytes, std::nullopt});
}

kj::Promise<ReadResult> ReadParts::join() && {
  if (parts_.size() == 1 && parts_[0].data) return kj::mv(*parts_[0].data);
  return concatenate(kj::mv(parts_));
}

Task<ReadResult> ReadParts::concatenate(std::vector<Part> parts) {
  size_t total = 0;
  for (auto& part : parts) total += part.bytes;
  auto all = kj::heapArray<kj::byte>(total);
  auto* to = all.begin();
  auto err = Errno::OK;
  for (auto& part : parts) {
    if (part.data) {
      auto data = co_await kj::mv(*part.data);
      if (data.ok()) {
        memcpy(to, data->begin(), part.bytes);
      } else if (err == Errno::OK || err == Errno::NO_BLOCK) {
        err = data.err();
      }
    } else {
      memset(to, 0, part.bytes);
    }
    to += part.bytes;
  }
  if (err != Errno::OK) co_return err;
  co_return kj::mv(all);
}

kj::Promise<ReadResult> readSlices(BlockSource& storage, const std::vector<ReadSlice>& slices,
                                   uint64_t viewMin) {
  ReadParts parts;
  for (auto& slice : slices) {
    if (slice.stored > 0)
      parts.addStored(slice.stored, storage.read(slice.block, slice.from, slice.stored, viewMin));
    parts.addZeros(slice.bytes - slice.stored);
  }
  return kj::mv(parts).join();
}

}  // namespace dfs
