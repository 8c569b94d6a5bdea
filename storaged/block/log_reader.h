#pragma once
// Finds the records in intent logs of any format, and tells a torn tail from damage (B4).
//
// Thread: any.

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

std::vector<Bytes> leadingRecords(const LogFile& file);  // the bodies before the first gap
std::vector<Bytes> recordsAfter(uint64_t sequence, kj::ArrayPtr<const LogFile> files,
                                RecordOrder (*orderOf)(Bytes body));
// Those that follow `sequence` without a gap. Throws if a record beyond the gap knew that it had been synced.

inline bool isRemembered(SinceCell& cell, uint64_t lastInLog) {
  // The machine has kept its memory, and the log has every intent that was acknowledged (Y8).
  return cell.since() != 0 && lastInLog >= cell.sequence();
}

}  // namespace dfs::block
