#pragma once
// The values that the cluster's interfaces take and return. Thread: any.

#include "common/cluster/view.h"
#include "nameserver/cluster/bad_block_report.h"
#include "nameserver/cluster/latency.h"
#include "nameserver/cluster/progress.h"
#include "nameserver/cluster/spread.h"

#include <rpc-schema/cluster.capnp.h>

namespace dfs {

struct HealthSentence {
  // What `dfs status` prints of one trouble.
  bool critical;        // data or service unavailable, not only less redundant
  std::string code;     // stable: "STORE_DOWN"
  std::string what;     // "store2 is silent"
  std::string effect;   // "73 of 150 chains have one copy; all data available"
  std::string doing;    // what happens next by itself
  std::string advice;   // what a person can do
  uint64_t sinceMs;     // bootMs; 0: when this server first said it
  bool notice = false;  // no trouble: the cluster says what it is at
  int64_t sinceSec = 0;
  // Of the clock on the wall, in place of sinceMs: for what may have begun before this machine started.
  std::vector<std::string> stores = {};  // the names of those that it is about, for programs
  std::vector<std::string> confidential = {};
  // The parts of its texts that are only for administrators: paths, addresses and quoted errors.

  HealthSentence& hide(std::string part) {
    if (!part.empty()) confidential.push_back(kj::mv(part));
    return *this;
  }
};

enum class HealthPart : uint8_t { STORES, UPKEEP, CLASSES };  // each takes passes over all chains
inline constexpr std::array kHealthParts{HealthPart::STORES, HealthPart::UPKEEP,
                                         HealthPart::CLASSES};

struct AdminCommand {
  // As in Admin.order.
  NodeId node;
  schema::Admin::Order what;
  uint64_t seconds = 0;
  bool force = false;
  bool planOnly = false;
  uint8_t replicas = 0;
  StorageClass storageClass = StorageClass::ANY;
};

struct AdminReply {
  Errno err;
  std::string text;
};

struct ScrubReport {
  // As in Registration.Report.
  uint64_t blocks = 0, periodSec = 0;
  int64_t beganSec = 0;
  uint64_t read = 0;
  int64_t endedSec = 0;
  bool hurried = false;
  uint64_t mended = 0;
  int64_t mendedAtSec = 0;
};

struct StoreDiskState {
  // Likewise.
  uint32_t format = 0;
  uint64_t blocksToConvert = 0, damages = 0;
  std::string lastDamage;
  int64_t lastDamageAtSec = 0;
  bool isOutOfInodes = false, isOutOfDescriptors = false, isIndexDiskFull = false;
  BlockSample rolledBack = {};
};

struct StoreTraffic {
  // As in Registration.Traffic.
  struct Counters {
    uint64_t bytes = 0, requests = 0, totalUs = 0;
  };
  uint64_t clockMs = 0;
  Counters read, write;
};

struct Space {
  uint64_t bytes;  // of user data (capacity.h)
  uint64_t bytesFree;
  bool
      settled;  // false for kSpaceSettleMs after a start, until all daemons of the view have registered
  uint64_t bytesJustDeleted = 0;  // as Reclaim::bytesJustDeleted()
};

struct NodeStatus {
  NodeId id;
  bool beating;
  uint64_t silentMs;
  uint64_t totalBytes, freeBytes;
  uint64_t viewInstalled, viewSettled;
  std::string broken;
  BadBlockReport bad;
  bool full;
  uint64_t heldBytes;
  ScrubReport scrub;
  std::optional<MoveProgress> moving;  // Healing::ofStore
  StoreLatency latency;
  std::optional<StoreTraffic> traffic;
  StoreDiskState disk = {};
  StorageClass storageClass = StorageClass::ANY;  // as recorded, or else as it reports
  BlockSample setAside = {};                      // as it reports, or else as recorded
};

struct StripeOutlook {
  // What the stores offer to a code.
  uint64_t bytes = 0, bytesFree = 0;  // of user data, if all of it had that code
  FailureTolerance tolerance = {};    // of a cold block
  bool canHeal = false;               // another host can take the place of one that is lost
  std::string obstacle = {};  // why no stripe can be made now, and the remedy; empty: one can
};

struct BlockConversion {
  ChainId chain;
  ErasureCode from, to;  // none: replicas
  uint32_t length = 0;
};

struct ConversionVerdict {
  bool isAdmitted = false;
  std::string obstacle = {};  // with the remedy; empty if it only waits for other conversions
};

struct StripeCounts {
  uint64_t stripes = 0;                    // that are not known to be empty
  uint64_t degraded = 0, unavailable = 0;  // of these; none is counted as both
  uint64_t lostBlocks = 0, badFragments = 0;
  uint64_t fragmentBytes = 0;  // on the stores that are not down
};

using Places = std::vector<std::pair<ChainId, uint32_t>>;
enum class FileSize : uint8_t { LARGE, SMALL };  // J3

enum class EpochScope : uint8_t {
  ALL_CHAINS,
  EXCEPT_RESYNCING,  // a new epoch would restart the resync
};
inline constexpr uint64_t kEpochStride = 100;
// Of advanceEpochs(); any other change of a chain adds 1. A restored name server may move a chain a
// few times before it learns of the restore (F13).

}  // namespace dfs
