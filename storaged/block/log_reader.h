#pragma once
// Finds the records in intent logs of any format, and tells a torn tail from damage (B4).
//
// Thread: any.

#include "common/async/task.h"
#include "storaged/block/intent.h"

namespace dfs::block {

struct LogFile {
  uint64_t number;
  LogKey key;
  kj::Array<kj::byte> bytes;
};

struct RecordOrder {
  uint64_t previous;  // the sequence that it follows
  uint64_t sequence;
  uint64_t synced;  // the log was known to be durable up to this one
};

struct StrayRecord {  // in or beyond the gap
  Bytes body;         // unless it is intact: and the rest of the file
  bool isIntact;
};

struct LogRecords {
  std::vector<Bytes> bodies;
  std::vector<StrayRecord> strays;
  bool isDamaged = false;  // a record beyond the gap at which they end knew that it had been synced
};

Task<bool> readLog(DiskFile& file, kj::ArrayPtr<kj::byte> into);
// False: some sectors cannot be read, and are zeros there. Both outlive the call.
std::vector<Bytes> leadingRecords(const LogFile& file);  // the bodies before the first gap
LogRecords recordsAfter(uint64_t sequence, kj::ArrayPtr<const LogFile> files,
                        RecordOrder (*orderOf)(Bytes body));
// Those that follow `sequence` without a gap.

inline bool isRemembered(SinceCell& cell, uint64_t lastInLog) {
  // The machine has kept its memory, and the log has every intent that was acknowledged (Y8).
  return cell.since() != 0 && lastInLog >= cell.sequence();
}

}  // namespace dfs::block
