#pragma once
// Holds overwritten units that are in the intent log but not yet in their places (B2). Reads take
// them from here.
//
// Thread: the loop's. Owner: DiskBlockStore. Its memory is bounded by the size of the log.

#include "storaged/block/intent.h"
#include "storaged/block/segments.h"

namespace dfs::block {

class WriteBack {
 public:
  explicit WriteBack(Segments& segments) : segments_(segments) {}
  KJ_DISALLOW_COPY(WriteBack);

  void add(LoggedUnits units);
  void addOlder(LoggedUnits units) { recent_.merge(units); }
  // Like add(), but replaces no unit that is already here.
  LoggedUnits find(const Layout& places) const;

  void beginCheckpoint();  // All units that were added so far become due.
  bool hasDue() const { return !due_.empty(); }
  uint64_t dueBytes() const { return dueBytes_; }
  // Counts the bytes that the units take in the log.
  Task<Errno> writeSome();
  // Writes and syncs some due units in disk order. They are so few that other work on a hard disk
  // waits about a second at most. Can fail with NO_SPACE where the file system copies on write, and
  // must then be called again.
  // REQUIRES: the index that names these units is durable.

 private:
  Task<Errno> defer(uint64_t segment);  // Defers all due units of a segment whose file is unusable.

  Segments& segments_;
  LoggedUnits recent_;
  LoggedUnits due_;
  uint64_t dueBytes_ = 0;
};

uint64_t loggedBytes(const LoggedUnits& units);

}  // namespace dfs::block
