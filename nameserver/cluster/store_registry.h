#pragma once
// The leader's soft state about storage daemons, and its failure detector: registrations,
// heartbeats and what they report (C5).
//
// Thread: the loop's. Owner: the cluster. Invariants:
//   1. A daemon is GONE only kNodeSilentMs after its last beat, or (its connection broken) when the
//      lease that the beat gave it must be over; one never heard of, kNodesSettleMs after this
//      server's start, unless an earlier leader had already written that it is offline. After a failover: when its
//      lease from the earlier leader is over, and it has had time to find this one.
//   2. Whoever was found GONE has lost its registration: it beats in vain until it registers anew.
//   3. A daemon whose disk is older than the one that served (C11) counts as GONE until it is let in.

#include "common/base/env.h"
#include "common/base/limits.h"
#include "nameserver/cluster/chain_rules.h"
#include "nameserver/cluster/cluster.h"
#include "nameserver/cluster/latency.h"
#include "nameserver/cluster/standstill.h"
#include "nameserver/cluster/store_summary.h"

#include <rpc-schema/cluster.capnp.h>

namespace dfs {

inline constexpr uint64_t kInDoubtMs = 1'000;
// A daemon that missed so many beats is not taken for a witness that its chain is well.

struct StoreSpace {
  uint64_t total = 0;
  uint64_t free = 0;
  uint64_t reserve = 0;
  uint32_t sharers = 1;  // these two as in schema::Space
  uint64_t disk = 0;

  uint64_t usable() const { return free > reserve ? free - reserve : 0; }
  bool full() const { return usable() < kBlockBytes; }  // gets no new blocks
  bool operator==(const StoreSpace&) const = default;
};
inline StoreSpace fromWire(schema::Space::Reader r) {
  return {r.getTotal(), r.getFree(), r.getReserve(), kj::max(1u, r.getSharers()), r.getDisk()};
}

struct FaultyLink {
  LinkFault fault;
  uint64_t sinceMs;
};

struct StoreLiveness {
  uint64_t registration = 0;  // 0: none; grows with each
  bool connected = false;
  uint64_t lastBeatMs = 0;  // bootMs; of the registration before the first
  uint64_t silentSinceMs = 0;
  uint64_t viewInstalled = 0;
  uint64_t viewSettled = 0;
  uint64_t outAt = 0;  // the view by which a daemon that is gone had left its chains; 0: not yet
  StoreSpace space;
  std::string broken;
  schema::Registration::Activity activity = {};
  std::map<BlockId, bool>
      bad;  // copies there that do not match their sums; whether no other is good
  uint64_t badSinceMs = 0;
  std::map<ChainId, uint64_t> asks;  // chains for which it asks to serve, in that epoch
  bool canCompare = false;           // MemberReport
  std::set<ChainId> untouched;       // chains in which it stands as it was stopped cleanly
  std::map<ChainId, uint64_t> held;  // bytes
  bool counting = false;             // `held` is yet to come
  std::map<NodeId, FaultyLink> faultyLinks;
  bool congested = false;
  uint64_t diskStallsMs = 0;  // since when; 0: it does not
  uint32_t lastDiskProbeUs = 0;
  ScrubReport scrub;
  StoreDiskState diskState;
  std::optional<StoreTraffic> traffic;
  LatencySamples latency;  // outlives a registration: a slow store often loses it
  uint64_t beats = 0;
  struct Rival {
    uint64_t firstBeats = 0, lastTriedMs = 0;
  };
  std::map<std::string, Rival> rivals;  // that try to register as this store, by address
  uint64_t fullSinceMs = 0;
  uint64_t olderDiskMs = 0;  // when it came last with an older disk and was sent away
  kj::Maybe<schema::NodeControl::Client> control;
};

class StoreRegistry {
 public:
  explicit StoreRegistry(Clock& clock, const ClusterOptions& options = {});
  KJ_DISALLOW_COPY(StoreRegistry);

  Presence presence(const NodeInfo& node) const;
  bool usable(const NodeInfo& node) const;   // alive, with a store in order
  bool isHeard(const NodeInfo& node) const;  // or only late, for reasons of its own
  uint64_t silentMs(NodeId node) const;      // since its last beat, or since this server's start
  uint64_t goneMs(NodeId node) const;  // since it was heard in order; 0: it was not found GONE
  std::map<NodeId, StoreLatency> latencies(const View& view) const;  // of those not GONE
  StoreSummaries summaries(const View& view) const;
  std::vector<NodeId> absentNamesakes(const View& view, const std::string& name,
                                      const std::string& host) const;  // not yet superseded

  bool takeSample(const View& view);  // true: it differs from the one before
  const std::map<NodeId, Presence>& sample() const { return sample_; }
  // The presence of every store at one instant, so that all phases of a step agree on it.
  void deregisterGone(const View& view);  // those of the sample: invariant 2

  void stoodStill() { deafUntilMs_ = nowMs() + kHearAgainMs; }
  // This process (SIGSTOP, a suspended machine): nobody was heard, so nobody is gone for that yet.
  void checkOverload();
  // Likewise while most of many connected stores are late: the cause is then unlikely to be theirs.
  uint64_t startMs() const { return startMs_; }
  uint64_t nowMs() const { return clock_.bootMs(); }

  uint64_t admit(NodeId node, const StoreSpace& space, schema::NodeControl::Client control);
  // A registration; the number names it.
  StoreLiveness* registered(NodeId node, uint64_t registration);  // null: it is no longer that one
  void dropped(NodeId node, uint64_t registration);               // its connection broke
  void foundOlderDisk(NodeId node);                               // invariant 3
  bool isClone(NodeId node, const std::string& address);
  // A registration from there was refused. True: the store has gone on beating since the first one.
  bool hasOlderDisk(const StoreLiveness& store) const;  // and comes again each second
  void awaited(NodeId node);  // it will be let in at its next try: UNKNOWN for a moment
  StoreLiveness& liveness(NodeId node) { return stores_[node]; }
  const StoreLiveness* find(NodeId node) const;

  void foundEmpty(NodeId node, std::string word) { empty_[node] = {nowMs(), kj::mv(word)}; }
  kj::Maybe<const std::string&> emptyWord(NodeId node) const;
  // A daemon waits before an empty directory where this store should be: the command by which a person says that it is lost.

 private:
  void deregister(NodeId node);

  Clock& clock_;
  const uint64_t replaceAfterMs_;
  const uint64_t startMs_;
  const uint64_t unheardGoneMs_;  // bootMs
  uint64_t deafUntilMs_ = 0;
  uint64_t lastRegistration_ = 0;
  std::map<NodeId, StoreLiveness> stores_;  // at most kNodesMax
  std::map<NodeId, Presence> sample_;
  struct Empty {
    uint64_t toldMs;
    std::string word;
  };
  std::map<NodeId, Empty> empty_;
};

}  // namespace dfs
