#pragma once
// Assembles the result of one read from stored ranges and the holes between them.
//
// Thread: the loop's. Owner: one read.

#include "common/async/task.h"
#include "fuse-client/file/block_map.h"
#include "fuse-client/remote/block_source.h"

#include <optional>

namespace dfs {

using ReadResult = Outcome<kj::Array<kj::byte>>;

class ReadParts {
 public:
  // Parts must be added in file order.
  void addStored(uint32_t bytes, kj::Promise<ReadResult> data);
  void addZeros(uint32_t bytes);

  kj::Promise<ReadResult> join() &&;
  // Returns the assembled bytes. A single stored part is not copied. Fails with NO_BLOCK if a part
  // is missing or short, and no part has another error.

 private:
  struct Part {
    uint32_t bytes;
    std::optional<kj::Promise<ReadResult>> data;  // Null stands for zeros.
  };
  static Task<ReadResult> concatenate(std::vector<Part> parts);

  std::vector<Part> parts_;
};

kj::Promise<ReadResult> readSlices(BlockSource& storage, const std::vector<ReadSlice>& slices,
                                   uint64_t viewMin);

}  // namespace dfs
