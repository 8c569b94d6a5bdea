#pragma once
// Writes all of a buffer to a descriptor.
//
// Thread: any; the writes block. They return 0 or the errno.

#include <kj/common.h>

#include <cstdint>

namespace dfs {

bool allZero(kj::ArrayPtr<const kj::byte> bytes);

int writeAll(int fd, kj::ArrayPtr<const kj::byte> bytes, kj::Maybe<uint64_t> offset);
// Without an offset it writes at the descriptor's position, as a pipe requires.

int writeSparse(int fd, kj::ArrayPtr<const kj::byte> bytes, uint64_t offset);
// Skips units that are all zeros. So the range must not have been written before, and the caller
// must set the file's size.

}  // namespace dfs
