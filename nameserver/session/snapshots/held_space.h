#pragma once
// The data that only snapshots use (F11). Each block counts once, for the newest snapshot that has it.
// It reads only the metadata; OldDataMeter subtracts the units that different blocks share.
//
// Thread: the loop's. Owner: SnapshotService, for one term.
// A scan of the pre-images computes it. If that takes several steps, the figures are those of the
// last complete scan; before the first they are the stored upper bounds.

#include "common/base/env.h"
#include "nameserver/meta/queries.h"
#include "nameserver/meta/snapshots/snapshot_table.h"

#include <optional>
#include <set>

namespace dfs {

class HeldSpace {
 public:
  HeldSpace(Clock& clock, Queries& queries) : clock_(clock), queries_(queries) {}
  KJ_DISALLOW_COPY(HeldSpace);

  uint64_t bytesOf(const meta::SnapshotRecord& snapshot);
  uint64_t totalBytes();  // also of removed snapshots that are not collected yet
  bool scanSome();        // in the background; true: there is more to do

 private:
  struct BlockCount {
    BlockId id;
    HoleMap holes;
    std::string next;  // key of a use
    uint64_t endInFiles = 0, preimages = 0;
    std::map<uint64_t, uint64_t, std::greater<>> ends = {};  // by snapshot
  };
  struct Scan {
    uint64_t appliedIndex = 0;  // at its start
    uint64_t steps = 0, totalBytes = 0;
    std::string next;                    // key
    std::map<uint64_t, uint64_t> bytes;  // by snapshot
    std::set<BlockId> counted;           // only those with several pre-images
    std::optional<BlockCount> block;     // whose uses are being read
  };
  bool isOutdated();
  void refreshIfCheap();
  void step();
  bool countBlock(meta::Store& store, uint32_t& usesLeft);  // false: it continues in the next step

  Clock& clock_;
  Queries& queries_;
  Scan running_, finished_;
  uint64_t nextScanMs_ = 0;
};

}  // namespace dfs
