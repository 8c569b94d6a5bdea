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
  // The message that `dfs status` prints about one problem.
  bool critical;       // Data or service is unavailable, not only less redundant.
  std::string code;    // A stable identifier, such as "STORE_DOWN".
  std::string what;    // "store2 is silent"
  std::string effect;  // "73 of 150 chains have one copy; all data available"
  std::string doing;   // What the cluster does next by itself.
  std::string advice;  // What an administrator can do.
  uint64_t sinceMs;
  // The start in bootMs. Zero stands for the time when this server first reported the problem.

  bool notice = false;  // The message reports an activity of the cluster, not a problem.
  int64_t sinceSec = 0;
  // The start by the wall clock. It replaces sinceMs for a problem that may have begun before this
  // machine booted.

  std::vector<std::string> stores = {};  // The names of the affected stores, for programs.
  std::vector<std::string> confidential = {};
  // The parts of the texts that only administrators may see: paths, addresses and quoted errors.

  HealthSentence& hide(std::string part) {
    if (!part.empty()) confidential.push_back(kj::mv(part));
    return *this;
  }
};

enum class HealthPart : uint8_t { STORES, UPKEEP, CLASSES };
// Computing each part of the health report takes passes over all chains.

inline constexpr std::array kHealthParts{HealthPart::STORES, HealthPart::UPKEEP,
                                         HealthPart::CLASSES};

struct AdminCommand {
  // The parameters of the RPC Admin.order.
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
  // As in Registration.Report.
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
  uint64_t bytes;  // In bytes of user data (see capacity.h).
  uint64_t bytesFree;
  bool settled;
  // False after a start until all stores of the view have registered, for at most kSpaceSettleMs.

  uint64_t bytesJustDeleted = 0;  // See Reclaim::bytesJustDeleted().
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
  std::optional<MoveProgress> moving;  // The progress of this store's entry in Healing::ofStore.
  StoreLatency latency;
  std::optional<StoreTraffic> traffic;
  StoreDiskState disk = {};
  StorageClass storageClass = StorageClass::ANY;
  // The recorded class, or else the one that the store reports.

  BlockSample setAside = {};
  // The store's set-aside versions as it reports them, or else as they are recorded.
};

struct StripeOutlook {
  // The capacity and failure tolerance that the stores offer to an erasure code.
  uint64_t bytes = 0, bytesFree = 0;  // In bytes of user data, if all data used this code.
  FailureTolerance tolerance = {};    // The failures that a cold block survives.
  bool canHeal = false;               // A spare host can take the place of a lost one.
  std::string obstacle = {};
  // Why no stripe can be created at present, and the remedy. Empty if a stripe can be created.
};

struct BlockConversion {
  ChainId chain;
  ErasureCode from, to;  // An unset code stands for replicas.
  uint32_t length = 0;
};

struct ConversionVerdict {
  bool isAdmitted = false;
  std::string obstacle = {};
  // Why the conversion was not admitted, and the remedy. Empty if it only waits for other
  // conversions.
};

struct StripeCounts {
  uint64_t stripes = 0;                    // Counts the stripes that are not known to be empty.
  uint64_t degraded = 0, unavailable = 0;  // Subsets of `stripes`. No stripe counts as both.
  uint64_t lostBlocks = 0, badFragments = 0;
  uint64_t fragmentBytes = 0;  // The total on the stores that are not down.
};

using Places = std::vector<std::pair<ChainId, uint32_t>>;
enum class FileSize : uint8_t { LARGE, SMALL };  // Under class auto, small files go to SSDs (J3).

enum class EpochScope : uint8_t {
  ALL_CHAINS,
  EXCEPT_RESYNCING,  // A new epoch would restart the resync.
};
inline constexpr uint64_t kEpochStride = 100;
// The amount by which advanceEpochs() raises an epoch; any other change of a chain adds 1. A
// restored name server may change a chain a few times before it learns of the restore (F13).

}  // namespace dfs
