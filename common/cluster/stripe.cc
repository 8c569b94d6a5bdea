#include "common/cluster/stripe.h"

namespace dfs {

bool Stripe::isValid() const {
  std::set<std::pair<NodeId, uint8_t>> seen;
  for (const auto& member : members) {
    if (!member.node || member.position >= code.width()) return false;
    if (!seen.emplace(member.node, member.position).second) return false;
  }
  return code.isValid();
}

NodeId Stripe::target(uint8_t position) const {
  NodeId last;
  for (const auto& member : members) {
    if (member.position == position) last = member.node;
  }
  return last;
}

Stripe fromWire(schema::Stripe::Reader r) {
  Stripe stripe{fromWire(r.getCode()), {}, r.getIsClosed(), r.getManifestsLostAt()};
  for (auto one : r.getMembers())
    stripe.members.push_back({NodeId(one.getNode()), one.getPosition(), one.getIsStale()});
  return stripe;
}

void toWire(ChainId chain, const Stripe& stripe, schema::Stripe::Builder b) {
  b.setChain(chain.value);
  toWire(stripe.code, b.initCode());
  b.setIsClosed(stripe.isClosed);
  b.setManifestsLostAt(stripe.manifestsLostAt);
  auto members = b.initMembers(stripe.members.size());
  for (uint32_t i = 0; i < members.size(); ++i) {
    members[i].setNode(stripe.members[i].node.value);
    members[i].setPosition(stripe.members[i].position);
    members[i].setIsStale(stripe.members[i].isStale);
  }
}

FragmentBytes fromWire(capnp::List<schema::HeldFragments>::Reader r) {
  FragmentBytes held;
  for (auto one : r) {
    StripeId id{ChainId(one.getChain()), fromWire(one.getCode())};
    if (id.chain && id.code.isValid() && one.getPosition() < id.code.width())
      held[{id, one.getPosition()}] = one.getBytes();
  }
  return held;
}

void toWire(const FragmentBytes& held, capnp::List<schema::HeldFragments>::Builder b) {
  uint32_t i = 0;
  for (const auto& [place, bytes] : held) {
    auto one = b[i++];
    one.setChain(place.stripe.chain.value);
    toWire(place.stripe.code, one.initCode());
    one.setPosition(place.position);
    one.setBytes(bytes);
  }
}

StripeReports fromWire(capnp::List<schema::StripeReport>::Reader r) {
  StripeReports reports;
  for (auto one : r) {
    StripeId id{ChainId(one.getChain()), fromWire(one.getCode())};
    if (!id.chain || !id.code.isValid()) continue;
    auto& report = reports[id] = {.epoch = one.getEpoch(),
                                  .lostBlocks = one.getLostBlocks(),
                                  .isChecked = one.getIsChecked(),
                                  .complete = one.getComplete(),
                                  .degraded = one.getDegraded(),
                                  .hasManifests = one.getHasManifests(),
                                  .isClean = one.getIsClean(),
                                  .isEmpty = one.getIsEmpty()};
    for (auto node : one.getBlockers()) report.blockers.emplace(node);
  }
  return reports;
}

void toWire(const StripeReports& reports, capnp::List<schema::StripeReport>::Builder b) {
  uint32_t i = 0;
  for (const auto& [id, report] : reports) {
    auto one = b[i++];
    one.setChain(id.chain.value);
    toWire(id.code, one.initCode());
    one.setEpoch(report.epoch);
    one.setLostBlocks(report.lostBlocks);
    one.setIsChecked(report.isChecked);
    one.setComplete(report.complete.to_ulong());
    one.setDegraded(report.degraded.to_ulong());
    one.setHasManifests(report.hasManifests);
    one.setIsClean(report.isClean);
    one.setIsEmpty(report.isEmpty);
    auto blockers = one.initBlockers(report.blockers.size());
    uint32_t listed = 0;
    for (auto node : report.blockers) blockers.set(listed++, node.value);
  }
}

}  // namespace dfs
