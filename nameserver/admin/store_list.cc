#include "nameserver/admin/store_list.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <unordered_map>
#include <unordered_set>

namespace dfs {
namespace {

using ChainsByState = std::array<uint64_t, 5>;  // by MemberState

status::StoreDuty dutyOf(const NodeInfo& node, bool inChains) {
  using status::StoreDuty;
  switch (node.role.duty) {
    case Duty::DRAINING:
      return inChains ? StoreDuty::DRAINING : StoreDuty::DRAINED;
    case Duty::FILLING:
      return node.online ? StoreDuty::FILLING : inChains ? StoreDuty::LOST : StoreDuty::REPLACED;
    case Duty::SUPERSEDED:
      return StoreDuty::LOST;
    default:
      return StoreDuty::NORMAL;
  }
}

std::optional<status::Migration> describeMigration(const NodeInfo& node,
                                                   const std::optional<MoveProgress>& moving) {
  if (!moving) return std::nullopt;
  auto& work = moving->work();
  status::Migration migration{.chains = work.chains,
                              .bytes = work.bytes,
                              .secondsLeft = moving->secondsLeft(),
                              .stuckChains = work.stuck,
                              .reason = wordsOf(work.why).reason,
                              .text = moving->text()};
  if (auto whole = node.role.bytes)
    migration.percent = std::min<uint64_t>(99, (whole - std::min(whole, work.bytes)) * 100 / whole);
  return migration;
}

status::Scrub describeScrub(const ScrubReport& scrub) {
  return {.periodSec = scrub.periodSec,
          .began = status::timestamp(scrub.beganSec),
          .blocksRead = scrub.read,
          .blocks = scrub.blocks,
          .hurried = scrub.hurried,
          .lastEnded = status::timestamp(scrub.endedSec),
          .mended = scrub.mended};
}

status::Latency describeLatency(const StoreLatency& latency) {
  auto ms = [](const Latency& of) { return of.ms ? std::round(*of.ms * 10) / 10 : of.ms; };
  return {.responseMs = ms(latency.response), .diskMs = ms(latency.disk), .slow = latency.slow()};
}

std::optional<status::Traffic> describeTraffic(const NodeInfo& node,
                                               const std::optional<StoreTraffic>& traffic) {
  if (!traffic) return std::nullopt;
  auto counters = [](const StoreTraffic::Counters& of) {
    return status::TrafficCounters{of.bytes, of.requests, of.totalUs};
  };
  return status::Traffic{node.incarnation, traffic->clockMs, counters(traffic->read),
                         counters(traffic->write)};
}

status::Store describeStore(const NodeInfo& node, const NodeStatus& heard,
                            const ChainsByState& chains, bool isInStripes) {
  using status::StoreState;
  auto count = [&](MemberState state) { return chains.at(static_cast<size_t>(state)); };
  return {.id = node.id.value,
          .name = node.name,
          .uuid = node.uuid,
          .host = node.host,
          .state = !heard.broken.empty() ? StoreState::BROKEN
                   : node.online         ? StoreState::ONLINE
                                         : StoreState::OFFLINE,
          .broken = heard.broken,
          .silentMs = heard.silentMs,
          .addresses = node.addresses,
          .http = node.http,
          .totalBytes = heard.totalBytes,
          .freeBytes = heard.freeBytes,
          .badBlocks = heard.bad.count(),
          .viewInstalled = heard.viewInstalled,
          .viewSettled = heard.viewSettled,
          .chains = {.serving = count(MemberState::SERVING),
                     .syncing = count(MemberState::SYNCING),
                     .waiting = count(MemberState::WAITING),
                     .offline = count(MemberState::OFFLINE),
                     .lastServing = count(MemberState::LAST_SERVING)},
          .zone = node.zone,
          .duty = dutyOf(node, std::ranges::max(chains) != 0 || isInStripes),
          .maintainedUntil = status::timestamp(node.role.maintainedUntilSec),
          .heldBytes = heard.heldBytes,
          .latency = describeLatency(heard.latency),
          .traffic = describeTraffic(node, heard.traffic),
          .moving = describeMigration(node, heard.moving),
          .scrub = describeScrub(heard.scrub),
          .format = heard.disk.format,
          .blocksToConvert = heard.disk.blocksToConvert,
          .storageClass = heard.storageClass == StorageClass::ANY
                              ? std::nullopt
                              : std::optional<std::string>(className(heard.storageClass))};
}

}  // namespace

std::vector<status::Store> describeStores(StoreAccess& cluster) {
  auto& view = cluster.view();
  std::unordered_map<uint64_t, ChainsByState> chains;
  std::unordered_set<uint64_t> inStripes;
  for (auto& [id, chain] : view.chains) {
    for (auto& m : chain.members) chains[m.node.value].at(static_cast<size_t>(m.state)) += 1;
    for (auto& stripe : chain.stripes) {
      for (auto& m : stripe.members) inStripes.insert(m.node.value);
    }
  }
  std::vector<status::Store> stores;
  stores.reserve(view.nodes.size());
  for (auto& node : cluster.nodes()) {
    stores.push_back(describeStore(view.nodes.at(node.id), node, chains[node.id.value],
                                   inStripes.contains(node.id.value)));
  }
  return stores;
}

}  // namespace dfs
