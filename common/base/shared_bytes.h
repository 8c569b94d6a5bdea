#pragma once
// Large buffers that can be kept by anyone who sees their bytes, so that file data crosses the layers without a copy. The process has one
// table of them, by address: libfuse and Cap'n Proto pass on bare pointers, with no room for an owner.
//
// Thread: any.
// Invariants:
//   1. A buffer lives as long as any array that refers to it.
//   2. Bytes that were passed on are not changed, except by an owner for whom isSoleOwner() holds.

#include <kj/array.h>

namespace dfs {

inline constexpr size_t kSharedBytesMin = 64 << 10;  // less is cheaper to copy

kj::Array<kj::byte> sharedBytes(size_t size);
// Uninitialized. It ends at a multiple of kUnitBytes, so whole units at its end suit O_DIRECT. Below kSharedBytesMin: an ordinary array.

kj::Array<kj::byte> makeShared(kj::Array<kj::byte> memory);
// A buffer of the caller's own memory. REQUIRES: any thread may dispose of it.

kj::Array<kj::byte> shareOrCopy(kj::ArrayPtr<const kj::byte> bytes);
// The same memory if it is at least half of a buffer from sharedBytes(), which bounds the waste. Otherwise a copy in a new one.

bool isSoleOwner(const kj::Array<kj::byte>& array);

}  // namespace dfs
