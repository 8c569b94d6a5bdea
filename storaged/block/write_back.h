#pragma once
// Overwritten units that are in the intent log but not yet in their places (B2). Reads take them from here.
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
  void addOlder(LoggedUnits units) { recent_.merge(units); }  // they replace none
  LoggedUnits find(const Layout& places) const;

  void beginCheckpoint();  // all that was added so far becomes due
  bool hasDue() const { return !due_.empty(); }
  uint64_t dueBytes() const { return dueBytes_; }  // as they count in the log
  Task<Errno> writeSome();
  // Writes and syncs due units in disk order, so few that other work on a hard disk waits about a second at most.
  // NO_SPACE, where the file system copies on write: call again. REQUIRES: the index that names them is durable.

 private:
  Task<Errno> defer(uint64_t segment);  // all due units of an unusable file

  Segments& segments_;
  LoggedUnits recent_;
  LoggedUnits due_;
  uint64_t dueBytes_ = 0;
};

uint64_t loggedBytes(const LoggedUnits& units);

}  // namespace dfs::block
