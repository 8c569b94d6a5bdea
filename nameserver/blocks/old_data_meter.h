#pragma once
// Measures the space that history and snapshots really take, by a scan in the background (F11).
//
// Thread: the loop's. Owner: BlockSurveys, for one term; it outlives its promise.
// Each figure is the caller's upper bound from the metadata, corrected by the last complete scan.
// Data that was added since that scan counts in full. All figures are bytes of one replica.

#include "common/cluster/view.h"
#include "nameserver/blocks/unit_sharing.h"

#include <set>

namespace dfs {

class OldDataMeter {
 public:
  OldDataMeter(Clock& clock, Queries& queries, AskSharers ask)
      : clock_(clock), queries_(queries), ask_(kj::mv(ask)) {}
  KJ_DISALLOW_COPY(OldDataMeter);

  Task<bool> scanSome();  // Returns true if there is more to do. Only one call may run at a time.

  // For these two, `bound` counts each block once, for the newest snapshot.
  uint64_t ofSnapshot(uint64_t id, uint64_t bound) const;
  uint64_t ofSnapshots(uint64_t bound) const { return finished_.snapshots.correct(bound); }

  // For these, `bound` is the sum of the sizes of the files in history.
  uint64_t ofHistory(uint64_t bound) const { return finished_.history.correct(bound); }
  uint64_t reclaimable(uint64_t bound) const { return finished_.reclaimable.correct(bound); }
  // Returns the part of history that is in no snapshot.
  uint64_t reclaimable(uint64_t bound, const View& view, StorageClass storageClass) const;
  // Returns the part of the reclaimable bytes that takes space on that class (J8).
  const std::map<InodeId, uint64_t>& sharedBytesInHistory() const { return finished_.sharedBytes; }
  // Returns, for each file in history, its bytes that count for another file.

 private:
  struct Figure {
    uint64_t bound = 0, real = 0;

    void add(uint64_t boundBytes, uint64_t realBytes);
    uint64_t correct(uint64_t boundNow) const;
  };
  struct Totals {
    Figure snapshots, history, reclaimable;
    std::map<uint64_t, Figure> bySnapshot;
    std::map<ChainId, uint64_t> reclaimableByChain;
    std::map<InodeId, uint64_t> sharedBytes;
  };
  struct Scan {
    uint64_t appliedIndex = 0;  // At the scan's start.
    uint64_t steps = 0;
    bool complete = true;
    std::string nextPreimage;           // The next key to read. Empty if none is left.
    uint64_t nextIno = 0, nextRow = 0;  // The position in history.
    std::set<BlockId> counted;          // Has only blocks with several users.
    Totals totals;
  };
  struct Page;

  // Both return true when they have reached the end.
  bool readPreimages(meta::Store& store, Page& page);
  bool readHistory(meta::Store& store, Page& page);
  void addBlock(meta::Store& store, const meta::RowRecord& row, Page& page);
  void count(const SharedBlock& block);

  Clock& clock_;
  Queries& queries_;
  const AskSharers ask_;
  Scan running_;
  Totals finished_;
  uint64_t measuredIndex_ = 0, nextScanMs_ = 0;
};

}  // namespace dfs
