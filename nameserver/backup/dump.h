#pragma once
// The bytes of a backup of the names (rpc-schema/dump.capnp): made of a store that serves, and read into an empty one.
//
// Thread: the loop's. What each is given outlives it.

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
  int64_t timeSec = 0;  // it holds the names of this moment
  uint64_t inodes = 0;
  ChainEpochs epochs = {};  // as it began (H7); empty: unknown
  std::vector<std::string> authorities =
      {};  // certificates, newest first; empty: the cluster is open
};

class DumpWriter {
 public:
  DumpWriter(ScannedKv& kv, Clock& clock, ChainEpochs epochs = {},
             std::function<LogPosition()> position = {});
  // position: of the last applied entry, in a snapshot for a member of the group.

  kj::Array<kj::byte> next();
  // The work of a few milliseconds at most, less than kWriteBytesMax. Empty: that was all. Throws as KvScan::next().
  bool behind() const { return scan_.behind(); }  // changes wait: the next piece should not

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
// `into` is committed; null: the backup is only checked. Throws with a sentence if it is damaged, cut, too new, or no backup.

Task<LogPosition> readSnapshot(DiskFile& file, Kv* into);
// The same for a backup with its position in the log.

Task<DumpInfo> loadNames(Env& env, kj::InputStream& in);
// Makes a name server's data of it. The log comes last: without it no name server starts there. REQUIRES: env.disk is empty.

}  // namespace dfs
