#pragma once
// The leader's picture of the storage daemons: who is registered and beats, the view and its
// changes, fences, where new blocks go, and the deletion of freed blocks.
//
// Thread: the loop's. Owner: Server. Lives as long as this server leads; a new one is made at each
// start of a term. Invariants:
//   1. The view only changes by commands (putNode, putChains, sessions), so it is what
//   Queries::view() says; chain
//      transitions are computed by chain_rules alone.
//   2. Nothing is decided from silence before the name server has itself been running and leading
//   for
//      kNodesSettleMs (C5), unless all daemons of the view have registered earlier.

#include "common/base/env.h"
#include "common/cluster/view.h"
#include "common/net/address.h"
#include "nameserver/cluster/bad_block_report.h"
#include "nameserver/cluster/latency.h"
#include "nameserver/cluster/pool.h"
#include "nameserver/cluster/progress.h"
#include "nameserver/cluster/view_changes.h"
#include "nameserver/meta/queries.h"
#include "nameserver/raft/replicator.h"

#include <rpc-schema/cluster.capnp.h>

namespace dfs {

struct ClusterOptions {
  uint32_t nodesExpected = 1;
  // The first chains are made when so many daemons are in: then all of them get their share (N5).
  uint64_t replaceAfterMs = 60'000;
  // A store that is away for so long gets its copies made anew on others (H2); 0: never.
  uint64_t predecessorMs = 0;
  // bootMs: no store has a right to serve that began later (S10). 0: this is a cold start, after which stores get more time (C5).
  uint64_t resumeAfterMs = 300'000;
  // How long a member that is back from a power failure waits for a second one (C17); 0: until a command.
};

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

struct BlockSample {
  // Likewise.
  uint64_t count = 0;
  std::vector<BlockId> first;
};

struct StoreDiskState {
  // Likewise.
  uint32_t format = 0;
  uint64_t blocksToConvert = 0, damages = 0;
  std::string lastDamage;
  int64_t lastDamageAtSec = 0;
  bool isOutOfInodes = false, isOutOfDescriptors = false, isIndexDiskFull = false;
  BlockSample setAside = {}, rolledBack = {};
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
};

struct StripeOutlook {
  // What the stores offer to a code.
  uint64_t bytes = 0, bytesFree = 0;           // of user data, if all of it had that code
  uint8_t diskFailures = 0, hostFailures = 0;  // that a cold block survives
  bool canHeal = false;       // another host can take the place of one that is lost
  std::string obstacle = {};  // why no stripe can be made now, and the remedy; empty: one can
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

class Cluster {
 public:
  virtual ~Cluster() noexcept(false) {}

  virtual schema::Registry::Client registry(Origin caller) = 0;
  virtual const View& view() = 0;
  virtual kj::Promise<void> viewAfter(uint64_t version) = 0;  // resolves when the view is newer
  virtual void viewMayHaveChanged() = 0;
  // After a command that others proposed and that changes the view (sessions).
  virtual void chainWritten(ChainId id) = 0;  // to the metadata: only such chains are read again
  virtual void writeView(uint64_t base, Audience audience, schema::View::Builder b) = 0;

  virtual bool admits(const Moment& heard) = 0;
  // False: who was told that has seen more than this name server knows, for it was put back from an
  // older copy (N6). outrun() resolves, and nobody may be served.
  virtual Moment moment() = 0;
  // To be told.
  virtual void noteClientChange() = 0;
  virtual uint64_t activeMs() = 0;  // as in schema::Moment
  virtual kj::Promise<Moment> outrun() = 0;
  // Once, with what the witness has seen.
  virtual kj::Promise<void> witnessed() = 0;
  // Every daemon that may have seen more has spoken, and has settled what sessions wrote that had
  // ended before this start; or kNodesSettleMs are over (C5).

  virtual kj::Promise<void> settled(uint64_t viewVersion) = 0;
  // C3: every daemon has acknowledged that version (viewSettled), or counts as acknowledged. What
  // ended by then is fenced.
  virtual std::string unsettledBecause(
      uint64_t viewVersion) = 0;  // names the daemons and chains that lack; for status

  virtual bool
  ready() = 0;  // the expected daemons are in, and there are chains: blocks can be handed out
  virtual kj::Promise<void> whenReady() = 0;
  virtual Outcome<Places> place(StoragePolicy policy, FileSize size, uint32_t blocks) = 0;
  // Chains for new blocks and how many on each: only chains that serve, with room on every serving
  // member; many chains rather than many blocks on one; at most kRowsPerAnswerMax. NO_SPACE: those
  // that serve are full. AGAIN: none serves at the moment; wait and ask again.
  virtual Space space(StoragePolicy policy) = 0;
  virtual PolicyOutlook outlook(StoragePolicy policy) = 0;  // also of one that is not in use yet

  virtual void wantStripe(ChainId chain, ErasureCode code) = 0;
  // The chain has blocks to encode. It gets an open stripe within a second or two, unless the code
  // has an obstacle. This is not persisted and expires, so repeat it while such blocks remain.
  virtual StripeOutlook stripeOutlook(ErasureCode code) = 0;  // takes a pass over all stores
  virtual const StripeReport* stripeReport(StripeId id) = 0;
  // The latest of the chain's head, perhaps of an earlier epoch. Null: none. Valid until the next wait.
  virtual StripeCounts stripeCounts() = 0;  // about a second old

  virtual std::vector<StorageClass> separateClasses() = 0;
  // The sets of stores that fill up independently: SSD and HDD if there are stores of both and some pool has a class; else ANY.
  virtual Space classSpace(StorageClass storageClass) = 0;
  // Of the stores of that class, at the cluster's replica count. ANY: space() of the default policy.
  virtual bool isFull(StorageClass storageClass) = 0;
  // A pool that is in use and has stores of that class takes no new block. ANY: some pool does not.

  virtual void addHealth(HealthPart part, std::vector<HealthSentence>& all) = 0;
  std::vector<HealthSentence> health();  // all parts
  virtual std::vector<NodeStatus> nodes() = 0;
  virtual kj::Maybe<schema::NodeControl::Client> control(NodeId node) = 0;
  // Null: it is not in service.
  virtual kj::Promise<AdminReply> execute(AdminCommand command) = 0;
  virtual kj::Promise<void> advanceEpochs(EpochScope scope) = 0;
  // Resolves when no chain of that scope is in an epoch in which it took writes before the call (H7).
  virtual kj::Promise<void> discard(std::vector<BlockId> blocks,
                                    bool kept) = 0;  // as Admin.discard
  virtual void pauseReclaim(
      bool pause) = 0;  // S5: while the grace period lasts nothing is reclaimed or collected
  virtual bool isReclaimPaused() = 0;
  virtual bool mayBeOrphan(BlockId block) = 0;  // as in ClusterState
};

kj::Own<Cluster> newCluster(Env& env, Queries& queries, Replicator& replicator,
                            ClusterOptions options);

}  // namespace dfs
