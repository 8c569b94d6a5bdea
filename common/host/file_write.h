#pragma once
// Writes all of a buffer to a descriptor.
//
// Thread: any; the writes block. They return 0 or the errno.

#include <kj/common.h>

#include <cstdint>

namespace dfs {

bool allZero(kj::ArrayPtr<const kj::byte> bytes);

int writeAll(int fd, kj::ArrayPtr<const kj::byte> bytes, kj::Maybe<uint64_t> offset);
// Null: at the descriptor's position, as a pipe needs it.

int writeSparse(int fd, kj::ArrayPtr<const kj::byte> bytes, uint64_t offset);
// Leaves out units of zeros. So the range must be unwritten, and the caller sets the file's size.

}  // namespace dfs
