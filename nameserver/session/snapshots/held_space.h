#pragma once
// Measures the data that only snapshots use (F11). Each block counts once, for the newest snapshot
// that has it. This class reads only the metadata. OldDataMeter subtracts the units that different
// blocks share.
//
// Thread: the loop's. Owner: SnapshotService, for one term.
// A scan of the pre-images computes the figures. If that takes several steps, the figures are those
// of the last complete scan. Until the first scan is complete, they are the stored upper bounds.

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
  uint64_t totalBytes();  // Includes removed snapshots that are not collected yet.
  bool scanSome();  // Does one step of the background scan. Returns true if there is more to do.

 private:
  struct BlockCount {
    BlockId id;
    HoleMap holes;
    std::string next;  // The key of the block's next use to read.
    uint64_t endInFiles = 0, preimages = 0;
    std::map<uint64_t, uint64_t, std::greater<>> ends = {};  // by snapshot
  };
  struct Scan {
    uint64_t appliedIndex = 0;  // At the start of the scan.
    uint64_t steps = 0, totalBytes = 0;
    std::string next;                    // The key of the next pre-image to read.
    std::map<uint64_t, uint64_t> bytes;  // by snapshot
    std::set<BlockId> counted;           // Only the counted blocks that have several pre-images.
    std::optional<BlockCount> block;     // The block whose uses are being read.
  };
  bool isOutdated();
  void refreshIfCheap();
  void step();
  bool countBlock(meta::Store& store, uint32_t& usesLeft);
  // Returns false if the count of the current block has to continue in the next step.

  Clock& clock_;
  Queries& queries_;
  Scan running_, finished_;
  uint64_t nextScanMs_ = 0;
};

}  // namespace dfs
