#pragma once
// Large reference-counted buffers. Any code that sees their bytes can take a reference, so that
// file data crosses the layers without a copy. The process has one table of them, by address,
// because libfuse and Cap'n Proto pass on bare pointers, with no room for an owner.
//
// Thread: any.
// Invariants:
//   1. A buffer lives as long as any array that refers to it.
//   2. Bytes that were passed on are not changed, except by an owner for which isSoleOwner() holds.

#include <kj/array.h>

namespace dfs {

inline constexpr size_t kSharedBytesMin = 64 << 10;  // Smaller buffers are cheaper to copy.

kj::Array<kj::byte> sharedBytes(size_t size);
// Returns an uninitialized buffer. It ends at a multiple of kUnitBytes, so whole units at its end
// suit O_DIRECT. A size below kSharedBytesMin gives an ordinary array.

kj::Array<kj::byte> makeShared(kj::Array<kj::byte> memory);
// Turns the caller's own memory into a shared buffer. REQUIRES: any thread may free `memory`.

kj::Array<kj::byte> shareOrCopy(kj::ArrayPtr<const kj::byte> bytes);
// Returns a reference to the same memory if `bytes` is at least half of a shared buffer, which
// bounds the waste. Otherwise returns a copy in a new buffer.

bool isSoleOwner(const kj::Array<kj::byte>& array);

}  // namespace dfs
