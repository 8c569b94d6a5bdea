#include "nameserver/admin/store_list.h"

#include "common/text/name_text.h"
#include "common/text/time_text.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>

namespace dfs {
namespace {

using Json = nlohmann::ordered_json;

constexpr size_t kIndentedStoresMax = 256;  // more get a line each, so that all fit into a frame

const char* dutyOf(const NodeInfo& node, bool inChains) {
  switch (node.role.duty) {
    case Duty::DRAINING:
      return inChains ? "draining" : "drained";
    case Duty::FILLING:
      return node.online ? "filling" : inChains ? "lost" : "replaced";
    case Duty::SUPERSEDED:
      return "lost";
    default:
      return "normal";
  }
}

Json movingJson(const NodeInfo& node, const std::optional<MoveProgress>& moving) {
  if (!moving) return nullptr;
  auto& work = moving->work();
  auto whole = node.role.bytes;
  auto left = moving->secondsLeft();
  return {{"chains", work.chains},
          {"bytes", work.bytes},
          {"percent", whole == 0 ? Json()
                                 : Json(std::min<uint64_t>(
                                       99, (whole - std::min(whole, work.bytes)) * 100 / whole))},
          {"secondsLeft", left ? Json(*left) : Json()},
          {"stuckChains", work.stuck},
          {"reason", wordsOf(work.why).reason},
          {"text", moving->text()}};
}

Json scrubJson(const ScrubReport& scrub) {
  return {{"periodSec", scrub.periodSec}, {"began", timeJson(scrub.beganSec)},
          {"blocksRead", scrub.read},     {"blocks", scrub.blocks},
          {"hurried", scrub.hurried},     {"lastEnded", timeJson(scrub.endedSec)},
          {"mended", scrub.mended}};
}

Json latencyJson(const StoreLatency& latency) {
  auto ms = [](const Latency& of) { return of.ms ? Json(std::round(*of.ms * 10) / 10) : Json(); };
  return {
      {"responseMs", ms(latency.response)}, {"diskMs", ms(latency.disk)}, {"slow", latency.slow()}};
}

Json trafficJson(const NodeInfo& node, const std::optional<StoreTraffic>& traffic) {
  if (!traffic) return nullptr;
  auto counters = [](const StoreTraffic::Counters& of) -> Json {
    return {{"bytes", of.bytes}, {"requests", of.requests}, {"totalUs", of.totalUs}};
  };
  return {{"incarnation", node.incarnation},
          {"clockMs", traffic->clockMs},
          {"read", counters(traffic->read)},
          {"write", counters(traffic->write)}};
}

Json storeJson(const NodeInfo& node, const NodeStatus& status,
               const StoreList::ChainsByState& counts) {
  auto duty = dutyOf(node, std::ranges::max(counts) != 0);
  Json chains;
  for (size_t state = 0; auto name : {"serving", "syncing", "waiting", "offline", "lastServing"})
    chains[name] = counts.at(state++);
  return {{"id", node.id.value},
          {"name", node.name},
          {"uuid", toString(node.uuid).cStr()},
          {"host", node.host},
          {"state", !status.broken.empty() ? "broken"
                    : node.online          ? "online"
                                           : "offline"},
          {"broken", status.broken},
          {"silentMs", status.silentMs},
          {"addresses", node.addresses},
          {"http", node.http},
          {"totalBytes", status.totalBytes},
          {"freeBytes", status.freeBytes},
          {"badBlocks", status.bad.size()},
          {"viewInstalled", status.viewInstalled},
          {"viewSettled", status.viewSettled},
          {"chains", chains},
          {"zone", node.zone},
          {"duty", duty},
          {"maintainedUntil", timeJson(node.role.maintainedUntilSec)},
          {"heldBytes", status.heldBytes},
          {"latency", latencyJson(status.latency)},
          {"traffic", trafficJson(node, status.traffic)},
          {"moving", movingJson(node, status.moving)},
          {"scrub", scrubJson(status.scrub)}};
}

}  // namespace

Json timeJson(int64_t sec) {
  return sec == 0 ? Json() : Json(isoTime(sec));
}

StoreList::StoreList(Cluster& cluster) : statuses_(cluster.nodes()), nodes_(cluster.view().nodes) {
  for (auto& [id, chain] : cluster.view().chains) {
    for (auto& m : chain.members) chains_[m.node.value].at(static_cast<size_t>(m.state)) += 1;
  }
}

bool StoreList::addNext() {
  if (added_ == statuses_.size()) return false;
  if (added_ != 0) text_ += ',';
  auto& status = statuses_[added_++];
  auto store = storeJson(nodes_.at(status.id), status, chains_[status.id.value]);
  for (char c : "\n" + dumped(kj::mv(store), nodes_.size() > kIndentedStoresMax ? -1 : 2)) {
    text_ += c;
    if (c == '\n') text_ += "    ";
  }
  return true;
}

std::string StoreList::text() const {
  return text_.empty() ? "" : text_ + "\n  ";
}

}  // namespace dfs
