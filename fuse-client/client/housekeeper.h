#pragma once
// The client's periodic work. It commits dirty files in time (Y4), releases idle leases and
// read-ahead, and evicts the state of unused files.
//
// Thread: the loop's. Owner: Client.

#include "common/base/env.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/file/flusher.h"
#include "fuse-client/file/lease_recalls.h"
#include "fuse-client/file/locks.h"
#include "fuse-client/file/read_ahead.h"
#include "fuse-client/meta/op_log.h"
#include "fuse-client/ops/inode_refs.h"
#include "fuse-client/ops/write_reporter.h"

namespace dfs {

class Housekeeper {
 public:
  Housekeeper(Env& env, OpLog& oplog, FileTable& files, Locks& locks, Flusher& flusher,
              LeaseRecalls& recalls, ReadAhead& readAhead, InodeRefs& refs, WriteReporter& reporter,
              JournalBudget& journals, uint64_t memoryBytes);
  KJ_DISALLOW_COPY(Housekeeper);

  Task<void> run();  // Never resolves.
  void setCommitsClosedFiles(bool commits) { commitsClosedFiles_ = commits; }
  // If this is set, each sweep commits all closed files together, so that every file is committed
  // within a second of its close (Y5).

 private:
  void sweep();

  Env& env_;
  OpLog& oplog_;
  FileTable& files_;
  Locks& locks_;
  Flusher& flusher_;
  LeaseRecalls& recalls_;
  ReadAhead& readAhead_;
  InodeRefs& refs_;
  WriteReporter& reporter_;
  JournalBudget& journals_;
  const uint64_t memoryBytes_;
  bool commitsClosedFiles_ = false;
};

}  // namespace dfs
