#pragma once
// When a write is answered, and whether it asks the stores for their sync (Y2). WriteCalls computes it.
//
// Thread: the loop's; a value.

namespace dfs {

struct WriteMode {
  enum class Reply {
    EARLY,  // if there is room, before the stores have the data
    WHEN_STORED,
    AFTER_FDATASYNC,
    AFTER_FSYNC,
  };
  Reply reply = Reply::WHEN_STORED;
  bool isSyncWaiting = false;  // a sync that came later waits for it: PendingIo::expectSync()

  bool mayReplyEarly() const { return reply == Reply::EARLY; }
  bool isDurable() const { return reply == Reply::AFTER_FDATASYNC || reply == Reply::AFTER_FSYNC; }
  bool carriesSync() const { return isDurable() || isSyncWaiting; }
};

}  // namespace dfs
