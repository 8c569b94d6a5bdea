#include "common/cluster/view.h"

#include "common/net/trust.h"

#include <kj/debug.h>

#include <algorithm>

namespace dfs {
namespace {

std::string text(capnp::Text::Reader r) {
  return std::string(r.begin(), r.size());
}

}  // namespace

const Stripe* ChainInfo::stripe(ErasureCode code) const {
  auto found = std::ranges::find(stripes, code, &Stripe::code);
  return found == stripes.end() ? nullptr : &*found;
}

const Latecomer* ChainInfo::latecomer(NodeId node) const {
  auto found = std::ranges::find(latecomers, node, &Latecomer::node);
  return found == latecomers.end() ? nullptr : &*found;
}

size_t ChainInfo::servingCount() const {
  return std::ranges::count(members, MemberState::SERVING, &ChainMember::state);
}

bool ChainInfo::isReadOnly() const {
  return std::ranges::count(members, kUpToDate, &ChainMember::servedFrom) != 0;
}

kj::Maybe<NodeId> ChainInfo::head() const {
  for (auto& m : members) {
    if (m.state == MemberState::SERVING) return m.node;
  }
  return nullptr;
}

kj::Maybe<NodeId> ChainInfo::tail() const {
  kj::Maybe<NodeId> last;
  for (auto& m : members) {
    if (m.state == MemberState::SERVING) last = m.node;
  }
  return last;
}

kj::Maybe<NodeId> ChainInfo::successorOf(NodeId node) const {
  bool found = false;
  for (auto& m : members) {
    if (!takesUpdates(m.state)) continue;
    if (found) return m.node;
    found = m.node == node;
  }
  return nullptr;
}

std::vector<NodeId> ChainInfo::pathFrom(NodeId node) const {
  std::vector<NodeId> path;
  for (auto& m : members) {
    if (takesUpdates(m.state) && (m.node == node || !path.empty())) path.push_back(m.node);
  }
  return path;
}

kj::Maybe<MemberState> ChainInfo::stateOf(NodeId node) const {
  for (auto& m : members) {
    if (m.node == node) return m.state;
  }
  return nullptr;
}

const ChainInfo* View::chain(ChainId id) const {
  auto found = chains.find(id);
  return found == chains.end() ? nullptr : &found->second;
}

const NodeInfo* View::node(NodeId id) const {
  auto found = nodes.find(id);
  return found == nodes.end() ? nullptr : &found->second;
}

ChainInfo fromWire(schema::Chain::Reader r) {
  ChainInfo chain{ChainId(r.getId()), r.getEpoch(), r.getReplicas(), {}};
  chain.pool = {r.getPoolClass(), r.getPoolReplicas()};
  for (auto m : r.getMembers()) {
    chain.members.push_back({NodeId(m.getNode()), m.getState(), m.getServedFrom()});
  }
  return chain;
}

void toWire(const ChainInfo& chain, schema::Chain::Builder b) {
  b.setId(static_cast<uint32_t>(chain.id.value));
  b.setEpoch(chain.epoch);
  b.setReplicas(chain.replicas);
  b.setPoolClass(chain.pool.storageClass);
  b.setPoolReplicas(chain.pool.replicas);
  auto members = b.initMembers(static_cast<uint32_t>(chain.members.size()));
  for (uint32_t i = 0; i < members.size(); ++i) {
    members[i].setNode(static_cast<uint32_t>(chain.members[i].node.value));
    members[i].setState(chain.members[i].state);
    members[i].setServedFrom(chain.members[i].servedFrom);
  }
}

NodeInfo fromWire(schema::Node::Reader r) {
  NodeInfo node;
  node.id = NodeId(r.getId());
  node.uuid = fromWire(r.getUuid());
  node.host = text(r.getHost());
  for (auto a : r.getAddresses()) node.addresses.push_back(text(a));
  node.incarnation = r.getIncarnation();
  node.online = r.getOnline();
  node.name = text(r.getName());
  node.http = text(r.getHttp());
  node.since = r.getSince();
  node.zone = text(r.getZone());
  node.role = {r.getDuty(), r.getDutySince(), r.getDutyBytes(), r.getMaintainedUntil(),
               r.getDutyForced()};
  node.machine = fromWire(r.getMachine());
  node.storageClass = r.getStorageClass();
  node.setAside.count = r.getSetAsideCount();
  for (auto block : r.getSetAsideBlocks()) node.setAside.first.emplace_back(block);
  return node;
}

void toWire(const NodeInfo& node, schema::Node::Builder b) {
  b.setId(static_cast<uint32_t>(node.id.value));
  toWire(node.uuid, b.initUuid());
  b.setHost(node.host.c_str());
  auto addresses = b.initAddresses(static_cast<uint32_t>(node.addresses.size()));
  for (uint32_t i = 0; i < addresses.size(); ++i) addresses.set(i, node.addresses[i].c_str());
  b.setIncarnation(node.incarnation);
  if (node.machine) toWire(node.machine, b.initMachine());
  b.setOnline(node.online);
  b.setName(node.name.c_str());
  b.setHttp(node.http.c_str());
  b.setSince(node.since);
  b.setZone(node.zone.c_str());
  b.setStorageClass(node.storageClass);
  b.setDuty(node.role.duty);
  b.setDutyForced(node.role.isForced);
  b.setDutySince(node.role.sinceSec);
  b.setDutyBytes(node.role.bytes);
  b.setMaintainedUntil(node.role.maintainedUntilSec);
  b.setSetAsideCount(node.setAside.count);
}

void noteView(Env& env, const View& view) {
  if (auto trust = env.network.trust()) {
    if (trust->keys() == nullptr) trust->useCluster(view.cluster);
    trust->setRoster(view.roster);
  }
}

View fromWire(schema::View::Reader r) {
  View view;
  update(view, r);
  return view;
}

void update(View& view, schema::View::Reader r) {
  if (r.getBase() == 0) view = View();
  KJ_REQUIRE(r.getBase() == view.version, "a delta of another view", r.getBase(), view.version);
  view.version = r.getVersion();
  view.cluster = fromWire(r.getCluster());
  view.format = r.getFormat();
  view.reservesSsds = r.getReservesSsds();
  for (auto n : r.getNodes()) view.nodes[NodeId(n.getId())] = fromWire(n);
  for (auto c : r.getChains()) view.chains[ChainId(c.getId())] = fromWire(c);
  for (auto s : r.getStripes()) {
    auto chain = view.chains.find(ChainId(s.getChain()));
    auto stripe = fromWire(s);
    KJ_REQUIRE(chain != view.chains.end() && stripe.isValid(), "a malformed stripe", s.getChain());
    chain->second.stripes.push_back(kj::mv(stripe));
  }
  for (auto late : r.getLatecomers()) {
    auto chain = view.chains.find(ChainId(late.getChain()));
    KJ_REQUIRE(chain != view.chains.end(), "a latecomer of no chain", late.getChain());
    chain->second.latecomers.push_back({NodeId(late.getNode()), late.getEpoch()});
  }
  for (auto s : r.getSessions()) view.sessions.insert(SessionId(s));
  for (auto n : r.getRemovedNodes()) view.nodes.erase(NodeId(n));
  for (auto s : r.getEndedSessions()) view.sessions.erase(SessionId(s));
  if (r.hasRoster()) view.roster = fromWire(r.getRoster());
}

void toWire(const View& view, schema::View::Builder b) {
  toWire(view, view.roster, b);
}

void toWire(const View& view, const Roster& roster, schema::View::Builder b) {
  b.setVersion(view.version);
  toWire(view.cluster, b.initCluster());
  b.setFormat(view.format);
  b.setReservesSsds(view.reservesSsds);
  uint32_t i = 0;
  auto nodes = b.initNodes(static_cast<uint32_t>(view.nodes.size()));
  for (auto& [id, node] : view.nodes) toWire(node, nodes[i++]);
  i = 0;
  auto chains = b.initChains(static_cast<uint32_t>(view.chains.size()));
  for (auto& [id, chain] : view.chains) toWire(chain, chains[i++]);
  i = 0;
  auto sessions = b.initSessions(static_cast<uint32_t>(view.sessions.size()));
  for (auto session : view.sessions) sessions.set(i++, session.value);
  if (roster.mode != SecurityMode::OPEN) toWire(roster, b.initRoster());
}

uint8_t View::clusterReplicas() const {
  uint8_t replicas = 0;
  for (const auto& [id, one] : chains) {
    if (one.pool.replicas == 0) replicas = std::max(replicas, one.replicas);
  }
  return replicas;
}

}  // namespace dfs
