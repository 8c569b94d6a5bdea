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
  uint64_t previous;  // The sequence number that this record follows.
  uint64_t sequence;
  uint64_t synced;  // The log was known to be durable up to this sequence number.
};

struct StrayRecord {  // A record in or beyond the gap at which the valid records end.
  Bytes body;         // If the record is not intact, this extends to the end of the file.
  bool isIntact;
};

struct LogRecords {
  std::vector<Bytes> bodies;
  std::vector<StrayRecord> strays;
  bool isDamaged = false;
  // A record beyond the gap shows that the missing records had been synced.
};

Task<bool> readLog(DiskFile& file, kj::ArrayPtr<kj::byte> into);
// Returns false if some sectors cannot be read. They are zeros in `into`. Both arguments outlive
// the call.
std::vector<Bytes> leadingRecords(const LogFile& file);  // Returns the bodies before the first gap.
LogRecords recordsAfter(uint64_t sequence, kj::ArrayPtr<const LogFile> files,
                        RecordOrder (*orderOf)(Bytes body));
// Returns the records that follow `sequence` without a gap.

inline bool isRemembered(SinceCell& cell, uint64_t lastInLog) {
  // Returns whether the machine has kept its memory, and the log has every intent that was
  // acknowledged (Y8).
  return cell.since() != 0 && lastInLog >= cell.sequence();
}

}  // namespace dfs::block
