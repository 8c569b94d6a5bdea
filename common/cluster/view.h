#pragma once
// The view as it is kept in memory: all nodes, chains and live sessions under one version number.
//
// A value: whoever holds one holds a state of the cluster that was committed. Chains are found by
// id, nodes too; both are walked in order of id.

#include "common/base/identity.h"
#include "common/base/storage_policy.h"
#include "common/cluster/stripe.h"

#include <kj/map.h>
#include <kj/vector.h>

#include <map>
#include <set>
#include <string>
#include <vector>

namespace dfs {

using schema::Duty;
using schema::MemberState;

enum class LinkFault { NONE, SLOW, DROPS_LARGE, NO_ANSWER };  // between two stores (H4)

inline constexpr uint64_t kUpToDate = UINT64_MAX - 1;  // PERSISTED, as in schema::Member

inline bool takesUpdates(MemberState state) {
  return state == MemberState::SERVING || state == MemberState::SYNCING;
}

struct ChainMember {
  NodeId node;
  MemberState state = MemberState::OFFLINE;
  uint64_t servedFrom = 0;  // epoch; 0: does not serve; or kUpToDate
  bool operator==(const ChainMember&) const = default;
};

struct Latecomer {
  // A store that served a chain last, and was absent when a member that had lost power resumed it
  // alone (C17). It may have the only copy of synced data, and need not be a member any more.
  NodeId node;
  uint64_t epoch = 0;  // the first in which the chain served without it
  bool operator==(const Latecomer&) const = default;
};

struct ChainInfo {
  ChainId id;
  uint64_t epoch = 0;
  uint8_t replicas = 0;  // wanted
  std::vector<ChainMember>
      members;  // serving first, head first; then at most one syncing; then others
  PoolId pool = {};
  std::vector<Stripe> stripes = {};  // one for each code; known only to the leader and to `members`
  std::vector<Latecomer> latecomers = {};  // known only to the leader, to `members` and to them
  bool operator==(const ChainInfo&) const = default;

  const Stripe* stripe(ErasureCode code) const;   // null: none
  const Latecomer* latecomer(NodeId node) const;  // null: it is none
  size_t servingCount() const;
  bool isReadOnly() const;         // a member that does not serve counts as up to date (C13)
  kj::Maybe<NodeId> head() const;  // the first serving one
  kj::Maybe<NodeId> tail() const;  // the last serving one
  kj::Maybe<NodeId> successorOf(NodeId node) const;
  // Whom `node` forwards to: the next serving or syncing member. Null for the last, and for a node
  // that neither serves nor syncs.
  std::vector<NodeId> pathFrom(NodeId node) const;
  // `node` and those who get an update after it, in order.
  kj::Maybe<MemberState> stateOf(NodeId node) const;  // null: not a member
};

struct NodeRole {
  // What the cluster has decided about a store; the rest of its record it says itself. As in schema::Node.
  Duty duty = Duty::NORMAL;
  int64_t sinceSec = 0;
  uint64_t bytes = 0;
  int64_t maintainedUntilSec = 0;
  bool isForced = false;  // its drain
  bool operator==(const NodeRole&) const = default;
};

struct BlockSample {
  // The number of some versions of blocks, and the blocks of the first few.
  uint64_t count = 0;
  std::vector<BlockId> first = {};
  bool operator==(const BlockSample&) const = default;
};

struct NodeInfo {
  NodeId id;
  Uuid uuid;
  std::string host;                    // failure domain
  std::vector<std::string> addresses;  // best first
  uint64_t incarnation = 0;
  bool online = false;
  std::string name;
  std::string http;
  uint64_t since = 0;
  std::string zone = {};
  NodeRole role = {};
  MachineId machine = {};
  StorageClass storageClass = StorageClass::ANY;  // ANY: not known
  BlockSample setAside = {};  // as it has last reported (C17); only name servers know the blocks
  bool operator==(const NodeInfo&) const = default;

  bool isIn(StorageClass wanted) const {  // all are in ANY; one of unknown class counts as a hard disk
    return wanted == StorageClass::ANY ||
           (wanted == StorageClass::SSD) == (storageClass == StorageClass::SSD);
  }
};

struct View {
  uint64_t version = 0;  // 0: none yet
  Uuid cluster;
  std::map<NodeId, NodeInfo> nodes;
  std::map<ChainId, ChainInfo> chains;
  std::set<SessionId> sessions;
  std::set<Uuid> removed;  // stores that are refused; only the name server knows them
  Roster roster = {};
  uint32_t format = 0;  // of the metadata; 0: below 9
  bool reservesSsds = false;  // a policy names that class, so others leave it room (H14)

  uint8_t clusterReplicas() const;  // walks the chains; 0: there is none

  const ChainInfo* chain(ChainId id) const;  // null: none
  const NodeInfo* node(NodeId id) const;     // null: none
  bool live(SessionId session) const { return sessions.count(session) != 0; }
};

struct Env;
void noteView(Env& env, const View& view);
// Ties the process to that cluster, and lets its roster decide who is a member (A3).

ChainInfo fromWire(schema::Chain::Reader r);
void toWire(const ChainInfo& chain, schema::Chain::Builder b);
NodeInfo fromWire(schema::Node::Reader r);
void toWire(const NodeInfo& node, schema::Node::Builder b);
View fromWire(schema::View::Reader r);
void update(View& view, schema::View::Reader r);  // by a whole view, or a delta from its version
void toWire(const View& view, schema::View::Builder b);
void toWire(const View& view, const Roster& roster, schema::View::Builder b);  // with that roster

}  // namespace dfs
