#pragma once
// The contents of one file as this mount has them while it holds the lease: rows, size and times, what of that is not published yet (Y), and
// what the storage daemons have not been told to sync.
//
// Thread: the loop's; a value. Owner: File.
// Invariant: without the lease it is as forget() leaves it.

#include "fuse-client/remote/storage_client.h"
#include "fuse-client/vfs/block_map.h"
#include "fuse-client/vfs/vfs.h"
#include "fuse-client/vfs/write_journal.h"

#include <optional>
#include <set>

namespace dfs {

struct Contents {
  BlockMap map;
  WriteJournal journal;
  uint64_t publishedSize = 0;
  Time publishedMtime;
  uint64_t sentSize = 0;  // with sentMtime: of the last publish, whose answer may not have come
  Time sentMtime;
  Time mtime;
  bool mtimeDirty = false;
  bool mtimeSet = false;   // by a program (it lies after the ctime): the next write's may be earlier
  bool dataDirty = false;  // written since the last publish, rows and size perhaps unchanged
  std::optional<bool> appendsOnly;  // of the changes under this lease; none: there was none
  uint64_t dirtySinceMs = 0;
  std::set<WriteStamp> uncovered;
  std::vector<BlockId> left;  // by rows that moved before they were published; needed until that is done (Y10)
  bool saved = false;  // an fsync has brought name, rows and size to the name server's disk, and only publishing has changed them since

  bool dirty() const {
    return dataDirty || mtimeDirty || !map.dirty().empty() || map.size() != publishedSize || !uncovered.empty();
  }
  void take(schema::Attr::Reader attr);
  // As the name server has them, with the lease. The rows come by themselves.
  void forget() { *this = Contents(); }

  void written(uint64_t nowMs);
  void modified(const Time& at, uint64_t nowMs, bool append = false);
  void changed(schema::Attr::Reader attr);
  // By a command of this mount, which has published all of it that it has changed.
  void takeTimes(schema::Attr::Reader attr);
  void resized(uint64_t size);
  // By such a command.
  void putInto(Attr& attr) const;
  // All but the size: the holder knows best.

 private:
  uint64_t allocatedBase_ = 0;  // before what map.allocatedDelta() says
};

}  // namespace dfs
