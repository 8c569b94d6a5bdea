#pragma once
// The leader's soft state about storage daemons, and its failure detector: registrations,
// heartbeats and what they report (C5).
//
// Thread: the loop's. Owner: the cluster. Invariants:
//   1. A store is GONE only kNodeSilentMs after its last heartbeat or, if its connection broke, when its lease has expired.
//      One that has not registered is GONE at once if an earlier leader recorded it as offline. Otherwise it has kNodesSettleMs after
//      a cold start; after a failover, until its old lease has expired and it has had time to find this leader.
//   2. A store that was found GONE has lost its registration: its heartbeats are rejected until it registers again.
//   3. A store whose disk is older than the one that served (C11) counts as GONE until it is admitted.

#include "common/base/env.h"
#include "common/base/limits.h"
#include "nameserver/cluster/chain_rules.h"
#include "nameserver/cluster/cluster.h"
#include "nameserver/cluster/latency.h"
#include "nameserver/cluster/lone_waits.h"
#include "nameserver/cluster/standstill.h"
#include "nameserver/cluster/store_summary.h"

#include <rpc-schema/cluster.capnp.h>

namespace dfs {

inline constexpr uint64_t kInDoubtMs = 1'000;
// Without a heartbeat for this long, a store is UNKNOWN.

struct FaultyLink {
  LinkFault fault;
  uint64_t sinceMs;
};

struct StoreLiveness {
  uint64_t registration = 0;  // 0: none; grows with each
  bool connected = false;
  uint64_t lastBeatMs = 0;  // bootMs; until the first heartbeat, that of the registration
  uint64_t silentSinceMs = 0;
  uint64_t viewInstalled = 0;
  uint64_t viewSettled = 0;
  uint64_t outAt = 0;  // the view by which a daemon that is gone had left its chains; 0: not yet
  StoreSpace space;
  StorageClass reportedClass = StorageClass::ANY;
  std::string broken;
  schema::Registration::Activity activity = {};
  BadBlockReport bad;
  uint64_t badSinceMs = 0;
  std::map<ChainId, uint64_t> asks;  // chains for which it asks to serve, in that epoch
  bool canCompare = false;           // MemberReport
  std::set<ChainId> untouched;       // chains whose data is unchanged since its clean shutdown
  std::set<ChainId> awaitsNobodyIn;  // as in MemberReport, until these chains serve
  std::map<ChainId, uint64_t> compared;  // As in schema::Registration.
  HeldBytes held;
  bool counting = false;             // `held` is yet to come
  std::map<NodeId, FaultyLink> faultyLinks;
  bool congested = false;
  uint64_t diskStallsMs = 0;  // since when; 0: it does not
  uint32_t lastDiskProbeUs = 0;
  ScrubReport scrub;
  StoreDiskState diskState;
  std::optional<BlockSample> setAside;  // none: it has not reported to this leader
  std::optional<StoreTraffic> traffic;
  LatencySamples latency;  // outlives a registration: a slow store often loses it
  uint64_t beats = 0;
  struct Rival {
    uint64_t firstBeats = 0, lastTriedMs = 0;
  };
  std::map<std::string, Rival> rivals;  // that try to register as this store, by address
  uint64_t fullSinceMs = 0;
  uint64_t olderDiskMs = 0;  // when it was last refused for an older disk
  kj::Maybe<schema::NodeControl::Client> control;
  std::shared_ptr<const FragmentBytes> fragments;  // these three as in StoreSummary
  uint64_t fragmentBytes = 0;
  std::shared_ptr<const StripeReports> stripes;
  uint32_t badFragments = 0;

  void noteFragments(std::shared_ptr<const FragmentBytes> told);
};

class StoreRegistry {
 public:
  explicit StoreRegistry(Clock& clock, const ClusterOptions& options = {});
  KJ_DISALLOW_COPY(StoreRegistry);

  Presence presence(const NodeInfo& node) const;
  bool usable(const NodeInfo& node) const;        // ALIVE
  bool isResponsive(const NodeInfo& node) const;  // ALIVE, or late through no fault of this server
  uint64_t silentMs(NodeId node) const;      // since its last beat, or since this server's start
  uint64_t goneMs(NodeId node) const;        // since it was last healthy; 0: it is not GONE
  std::map<NodeId, StoreLatency> latencies(const View& view) const;  // of those not GONE
  StoreSummaries summaries(const View& view) const;
  const BlockSample& setAside(const NodeInfo& node) const;  // as it reports, or else as recorded
  std::vector<NodeId> absentNamesakes(const View& view, const std::string& name,
                                      const std::string& host) const;  // not yet superseded

  bool takeSample(const View& view);  // true: it differs from the one before
  const std::map<NodeId, Presence>& sample() const { return sample_; }
  Presence sampled(NodeId node) const {
    return sample_.contains(node) ? sample_.at(node) : Presence::UNKNOWN;
  }
  // The presence of every store at one instant, so that all phases of a step agree on it.
  void deregisterGone(const View& view);  // those of the sample: invariant 2

  void noteLocalPause() { detectionResumesMs_ = nowMs() + kHearAgainMs; }
  // After this process was paused (SIGSTOP, a suspended machine), failure detection is suspended.
  void checkOverload();
  // Likewise while most of many connected stores are late: the cause is then unlikely to be theirs.
  uint64_t startMs() const { return startMs_; }
  uint64_t nowMs() const { return clock_.bootMs(); }

  uint64_t admit(NodeId node, const StoreSpace& space, schema::NodeControl::Client control);
  // Registers the store, and returns the number of the registration.
  StoreLiveness* registered(NodeId node, uint64_t registration);  // null: that one has ended
  void dropped(NodeId node, uint64_t registration);               // its connection broke
  void foundOlderDisk(NodeId node);                               // invariant 3
  bool isClone(NodeId node, const std::string& address);
  // A registration from there was refused. True: the store has sent heartbeats since the first refusal.
  bool hasOlderDisk(const StoreLiveness& store) const;  // it was recently refused for that
  void expectRegistration(NodeId node);  // it will be admitted at its next try; UNKNOWN until then
  StoreLiveness& liveness(NodeId node) { return stores_[node]; }
  const StoreLiveness* find(NodeId node) const;
  LoneWaits& loneWaits() { return loneWaits_; }
  const LoneWaits& loneWaits() const { return loneWaits_; }

  void noteEmptyDirectory(NodeId node, std::string command) {
    empty_[node] = {nowMs(), kj::mv(command)};
  }
  kj::Maybe<const std::string&> replacementCommand(NodeId node) const;
  // A daemon found an empty directory in place of this store: the shell command that declares the store lost.

 private:
  void deregister(NodeId node);

  Clock& clock_;
  const uint64_t replaceAfterMs_;
  const uint64_t startMs_;
  const uint64_t registerByMs_;  // bootMs
  LoneWaits loneWaits_;
  uint64_t detectionResumesMs_ = 0;
  uint64_t lastRegistration_ = 0;
  std::map<NodeId, StoreLiveness> stores_;  // at most kNodesMax
  std::map<NodeId, Presence> sample_;
  struct EmptyDirectory {
    uint64_t reportedMs;
    std::string command;
  };
  std::map<NodeId, EmptyDirectory> empty_;
};

}  // namespace dfs
