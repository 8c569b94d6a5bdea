#pragma once
// Writes a metadata backup (rpc-schema/dump.capnp) from a metadata store that is in service, and
// reads a backup into an empty one.
//
// Thread: the loop's. The arguments outlive the writer or the task.

#include "common/async/task.h"
#include "common/base/env.h"
#include "nameserver/backup/scanned_kv.h"
#include "nameserver/meta/block_uses.h"
#include "nameserver/raft/raft_log.h"

#include <kj/io.h>
#include <kj/vector.h>
#include <rpc-schema/dump.capnp.h>

namespace dfs {

struct DumpInfo {
  Uuid cluster;
  int64_t timeSec = 0;  // The backup holds the metadata as of this time.
  uint64_t inodes = 0;
  ChainEpochs epochs = {};  // The epochs when the backup began (H7). Empty if they are unknown.
  std::vector<std::string> authorities = {};
  // Certificates, newest first. Empty if the cluster is open.
};

class DumpWriter {
 public:
  DumpWriter(ScannedKv& kv, Clock& clock, ChainEpochs epochs = {},
             std::function<LogPosition()> position = {});
  // In a snapshot for a member of the group, `position` returns that of the last applied entry.

  kj::Array<kj::byte> next();
  // Returns the next piece, which is smaller than kWriteBytesMax and takes a few milliseconds at
  // most. An empty piece marks the end. Throws as KvScan::visit() does.
  bool behind() const { return scan_.behind(); }
  // Returns true if changes are queued, so that the next piece should not be delayed.

 private:
  template <typename Fill> void frame(kj::Vector<kj::byte>& out, Fill fill);
  void addRecords(kj::Vector<kj::byte>& out);

  ScannedKv& kv_;
  Clock& clock_;
  const ChainEpochs epochs_;
  const std::function<LogPosition()> position_;
  KvScan scan_;
  bool begun_ = false;
  uint64_t sum_ = 0;
};

Task<DumpInfo> readDump(kj::InputStream& in, Kv* into);
// Reads the backup into `into` and commits it. If `into` is null, the backup is only checked.
// Throws an error message if the input is damaged, truncated, too new, or not a backup.

Task<LogPosition> readSnapshot(DiskFile& file, Kv* into);
// Like readDump(), for a backup that has a log position. Returns that position.

Task<DumpInfo> loadNames(Env& env, kj::InputStream& in);
// Creates a name server's data from a backup. The log is created last, since no name server starts
// without it.
// REQUIRES: env.disk is empty.

}  // namespace dfs
