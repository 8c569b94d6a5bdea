#pragma once
// A storage daemon's own status: the reply to StoreAdmin.status, and its page /status.
//
// Thread: any; values only.

#include "common/base/ids.h"
#include "common/status/document.h"

namespace dfs::status {

struct DaemonScrub {
  uint64_t periodSec = 0;
  int64_t beganSec = 0;  // Unix time. Zero means that no scrub has begun.
  uint64_t blocksRead = 0;
  int64_t lastEndedSec = 0;
};

struct DaemonChains {
  uint64_t serving = 0, syncing = 0, waiting = 0, head = 0, recovering = 0;
  uint64_t bringingUp = 0;  // The chains in which this store resyncs another one.
};

struct StoreDaemon {
  uint32_t schema = kSchema;
  std::string what = "store";
  std::string name;
  Uuid store, cluster;
  uint64_t node = 0, incarnation = 0;
  bool registered = false, mayServe = false;
  std::string version;
  uint64_t view = 0, viewSettled = 0;
  std::string broken;   // Why the store is broken.
  std::string trouble;  // The last heartbeat error.
  uint64_t bytes = 0, bytesFree = 0, blocks = 0, badBlocks = 0, lostBlocks = 0;
  DaemonScrub scrub;
  DaemonChains chains;
  uint64_t uncommitted = 0, bytesInMemory = 0;
};

std::string toJson(const StoreDaemon& daemon);

}  // namespace dfs::status
