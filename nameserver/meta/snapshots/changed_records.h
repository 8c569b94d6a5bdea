#pragma once
// The records that may differ between two snapshots, in the order of their inodes (E1).
//
// Thread: the loop's. Owner: a local, not kept across a wait; the store outlives it.
// Which snapshot of the interval owns a pre-image does not affect the order, so a scan can be
// continued after snapshots were removed and collected.

#include "nameserver/meta/snapshots/preimages.h"

#include <set>

namespace dfs::meta {

class ChangedRecords {
 public:
  ChangedRecords(Store& store, uint64_t one, uint64_t other, const RecordId& from);
  // Costs one seek for each snapshot between the two.

  std::optional<RecordId> next(const RecordId& from);
  // Returns the first record at or after `from`. It never goes back before the `from` of an earlier
  // call.

 private:
  using Position = std::tuple<InodeId, Table, uint64_t>;

  void seek(uint64_t owner, const RecordId& from);

  Store& store_;
  std::set<std::pair<Position, uint64_t>> heads_;
  // The next record of each snapshot that owns pre-images.
};

}  // namespace dfs::meta
