#pragma once
// The framing of a metadata backup (rpc-schema/dump.capnp). PERSISTED.
//
// Thread: the loop's.

#include "common/async/task.h"
#include "common/base/env.h"

#include <kj/function.h>

#include <string_view>

namespace dfs::backup_format {

inline constexpr std::string_view kMagic = "DFSNAMES";
inline constexpr size_t kLengthBytes = 4, kSumBytes = 8;

Task<bool> readFrames(DiskFile& file, kj::Function<kj::Promise<void>(Bytes body)> take);
// Works like isIntact(), and also hands each verified frame to `take`.

Task<bool> isIntact(kj::Own<DiskFile> file);
// Reads the file a frame at a time, bypassing the page cache. Returns false if it is unreadable,
// damaged or truncated.

}  // namespace dfs::backup_format
