#pragma once
// Says when a write is answered, and whether it asks the stores to sync (Y2). WriteCalls computes
// it.
//
// Thread: the loop's; a value.

namespace dfs {

struct WriteMode {
  enum class Reply {
    EARLY,  // Before the stores have the data, if there is room.
    WHEN_STORED,
    AFTER_FDATASYNC,
    AFTER_FSYNC,
  };
  Reply reply = Reply::WHEN_STORED;
  bool isSyncWaiting = false;  // A later sync waits for this write. See PendingIo::expectSync().

  bool mayReplyEarly() const { return reply == Reply::EARLY; }
  bool isDurable() const { return reply == Reply::AFTER_FDATASYNC || reply == Reply::AFTER_FSYNC; }
  bool carriesSync() const { return isDurable() || isSyncWaiting; }
};

}  // namespace dfs
