#pragma once
// Keeps overwritten units whose segment file could not be opened for write-back. The log that had
// them is reused, so they wait here (B15).
//
// Persisted: files `deferred/SEGMENT.N`, each made by rename and never changed. A higher N is
// newer. A file has one record for each unit, framed as in the intent log: slot, unit, bytes.
//
// Thread: the loop's. Owner: Segments, which makes one call at a time for each segment.

#include "common/async/task.h"
#include "common/base/env.h"
#include "storaged/block/intent.h"

#include <map>
#include <set>

namespace dfs::block {

class DeferredUnits {
 public:
  explicit DeferredUnits(Disk& disk) : disk_(disk) {}
  KJ_DISALLOW_COPY(DeferredUnits);

  Task<Errno> load();
  // Call this before any other method. Fails with IO if the directory cannot be listed.
  bool has(uint64_t segment) const { return files_.contains(segment); }

  Task<Errno> add(uint64_t segment, LoggedUnits units);
  // Stores the units durably. Errors: NO_SPACE, IO.
  Task<LoggedUnits> read(uint64_t segment);
  // Omits damaged records. Their units then fail their checksums.
  Task<Errno> remove(uint64_t segment);  // Removes the files durably, oldest first.
  Task<Errno> removeAll();

 private:
  Disk& disk_;
  std::map<uint64_t, std::set<uint64_t>> files_;  // The numbers N of each segment's files.
};

}  // namespace dfs::block
