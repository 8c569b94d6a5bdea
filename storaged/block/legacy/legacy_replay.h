#pragma once
// Replays the intent logs of formats 1 to 3. These formats overwrote old bytes at once, so a crash
// may have torn a unit. The block of such a unit becomes doubtful (B4).
//
// Thread: the loop's.

#include "storaged/block/log_reader.h"
#include "storaged/block/store_parts.h"

namespace dfs::block {

inline LogKey legacyLogKey(uint64_t log) {
  return {0x49534644, log};  // "DFSI"
}

Task<uint64_t> replayLegacyLogs(StoreParts& parts, kj::ArrayPtr<const LogFile> logs,
                                uint64_t sequence);
// Applies the intents after `sequence` to the index and the segments, and returns the last sequence
// number. The arguments outlive the call.

}  // namespace dfs::block
