// Nodes and chains: the view. What a change means is chain_rules' business; here it only has to be
// newer than what stands.

#include "common/base/limits.h"
#include "nameserver/meta/features.h"
#include "nameserver/meta/operations.h"
#include "nameserver/meta/stored_versions.h"
#include "nameserver/meta/stripe_limits.h"

#include <set>

namespace dfs::meta {
namespace {

constexpr size_t kNodeTextBytesMax = 4096;
constexpr uint32_t kAddressesMax = 64;
constexpr size_t kSetAsideBlocksMax = 255;
constexpr uint32_t kMembersMax = 64;
constexpr uint32_t kChainsPerPutMax = 65536;
constexpr uint32_t kChainIdMax = (1u << 24) - 1;

bool wellFormed(schema::Node::Reader r) {
  if (!fromWire(r.getUuid()) || r.getAddresses().size() > kAddressesMax) return false;
  for (auto address : r.getAddresses()) {
    if (address.size() > kNodeTextBytesMax) return false;
  }
  return r.getHost().size() <= kNodeTextBytesMax && r.getName().size() <= kNodeTextBytesMax &&
         r.getHttp().size() <= kNodeTextBytesMax && r.getZone().size() <= kNodeTextBytesMax &&
         r.getDuty() <= Duty::REMOVED;
}

NodeId nodeOfStore(Store& store, const Uuid& uuid) {
  auto cursor = store.from(Table::NODE, key(0));  // at most kNodesMax
  for (; cursor->valid(); cursor->next()) {
    NodeId id(keyNumber(cursor->key(), 0));
    if (decodeNode(id, cursor->value()).uuid == uuid) return id;
  }
  return {};
}

bool wellFormed(Store& store, schema::Chain::Reader r) {
  if (r.getId() == 0 || r.getId() > kChainIdMax || r.getEpoch() == 0) return false;
  if (r.getReplicas() > kReplicasMax || r.getMembers().size() > kMembersMax) return false;
  std::set<uint32_t> nodes;
  for (auto m : r.getMembers()) {
    if (m.getState() > MemberState::LAST_SERVING) return false;
    if (!nodes.insert(m.getNode()).second) return false;
    if (!store.has(Table::NODE, key(m.getNode()))) return false;
  }
  return true;
}

bool addStripe(Store& store, schema::Stripe::Reader r, std::map<uint32_t, ChainInfo>& chains) {
  // False: it is malformed.
  auto found = chains.find(r.getChain());
  if (found == chains.end() || r.getMembers().size() > kStripeMembersMax) return false;
  auto& chain = found->second;
  auto stripe = fromWire(r);
  if (!stripe.isValid() || chain.stripe(stripe.code) != nullptr) return false;
  if (stripe.manifestsLostAt > chain.epoch) return false;
  for (auto& m : stripe.members) {
    if (!store.has(Table::NODE, key(m.node.value))) return false;
  }
  chain.stripes.push_back(kj::mv(stripe));
  return true;
}

bool addLatecomer(Store& store, schema::Latecomer::Reader r,
                  std::map<uint32_t, ChainInfo>& chains) {
  // False: it is malformed.
  auto found = chains.find(r.getChain());
  if (found == chains.end() || !store.has(Table::NODE, key(r.getNode()))) return false;
  auto& chain = found->second;
  Latecomer late{NodeId(r.getNode()), r.getEpoch()};
  if (late.epoch == 0 || late.epoch > chain.epoch || chain.latecomer(late.node) != nullptr)
    return false;
  chain.latecomers.push_back(late);
  return true;
}

}  // namespace

Errno applyPutNode(Context& c, schema::Node::Reader r, Answer& out) {
  if (!wellFormed(r)) return Errno::INVAL;
  auto node = fromWire(r);
  if (!c.store.supports(Feature::STORAGE_CLASSES)) node.storageClass = StorageClass::ANY;
  if (node.storageClass > StorageClass::HDD) return Errno::INVAL;
  if (!c.store.supports(Feature::SAFETY_RECORDS)) node.setAside = {};
  if (node.setAside.first.size() > kSetAsideBlocksMax) return Errno::INVAL;
  auto known = nodeOfStore(c.store, node.uuid);
  if (node.id && node.id != known) return Errno::INVAL;  // a store keeps its id, an id its store
  node.id = known;
  if (!known) {
    if (c.store.counts().nodes >= kNodesMax) return Errno::OVERLOADED;
    auto next = c.store.next();
    node.id = NodeId(next.node);
    next.node += 1;
    c.store.putMeta(MetaKey::NEXT, next);
    c.store.changeCounts([](CountsRecord& counts) { counts.nodes += 1; });
  }
  c.store.put(Table::NODE, key(node.id.value), encodeNode(node));
  c.store.moveView();
  out.ino = InodeId(node.id.value);
  return Errno::OK;
}

Errno applyPutChains(Context& c, schema::PutChains::Reader r) {
  bool hasPools = c.store.supports(Feature::STORAGE_CLASSES);
  bool usesClasses = hasPools && r.getUseClasses();
  if (r.getChains().size() == 0 && r.getReplicas() == 0 && !usesClasses) return Errno::INVAL;
  if (r.getChains().size() > kChainsPerPutMax || r.getReplicas() > kReplicasMax)
    return Errno::INVAL;
  std::map<uint32_t, ChainInfo> chains;
  for (auto chain : r.getChains()) {
    if (!wellFormed(c.store, chain)) return Errno::INVAL;
    if (hasPools && !StoragePolicy{chain.getPoolClass(), chain.getPoolReplicas()}.isValid())
      return Errno::INVAL;
    if (!chains.emplace(chain.getId(), fromWire(chain)).second) return Errno::INVAL;
  }
  if (c.store.supports(Feature::COLD_DATA)) {
    for (auto stripe : r.getStripes()) {
      if (!addStripe(c.store, stripe, chains)) return Errno::INVAL;
    }
  }
  if (c.store.supports(Feature::OUTAGE_RECORDS)) {
    for (auto late : r.getLatecomers()) {
      if (!addLatecomer(c.store, late, chains)) return Errno::INVAL;
    }
  }
  for (auto chain : r.getChains()) {
    KJ_IF_MAYBE(value, c.store.get(Table::CHAIN, key(chain.getId()))) {
      auto standing = decodeChain(ChainId(chain.getId()), *value);
      if (chain.getEpoch() <= standing.epoch) return Errno::STALE;
    }
  }

  for (auto wire : r.getChains()) {
    auto& chain = chains.at(wire.getId());
    if (!hasPools) chain.pool = {};
    c.store.put(Table::CHAIN, key(chain.id.value), encodeChain(chain));
  }
  if (usesClasses) c.store.put(Table::META, key(MetaKey::USES_CLASSES), encodeMark());
  if (r.getReplicas() != 0) {
    KJ_IF_MAYBE(cluster, c.store.cluster()) {
      cluster->replicas = r.getReplicas();
      c.store.putMeta(MetaKey::CLUSTER, *cluster);
    }
  }
  c.store.moveView();
  if (r.getLosesData()) renewDataEpoch(c.store);
  return Errno::OK;
}

}  // namespace dfs::meta
