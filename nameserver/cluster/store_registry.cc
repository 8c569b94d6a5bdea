#include "nameserver/cluster/store_registry.h"

namespace dfs {
namespace {

constexpr uint64_t kToldMs = 10'000;
// Who waits for its disk, or is sent away with an older one, says so every few seconds.
constexpr size_t kLateStoresMin = 5;
constexpr uint64_t kLeaseOverMs = kNodeLeaseMs * (1000 + kDriftPerMille) / 1000 + kLeaseMarginMs;
static_assert(kInDoubtMs >= 4 * kBeatMs && kLeaseOverMs > kInDoubtMs);
constexpr uint64_t kFindsLeaderMs = 1'500;

}  // namespace

NodeBook::NodeBook(Clock& clock, uint64_t predecessorMs)
    : clock_(clock),
      startMs_(clock.bootMs()),
      unheardGoneMs_(predecessorMs == 0
                         ? startMs_ + kNodesSettleMs
                         : kj::max(predecessorMs + kLeaseOverMs, startMs_ + kFindsLeaderMs)) {}

const Heard* NodeBook::find(NodeId node) const {
  auto found = heard_.find(node);
  return found == heard_.end() ? nullptr : &found->second;
}

Presence NodeBook::presence(const NodeInfo& node) const {
  auto heard = find(node.id);
  if (heard == nullptr || heard->lastBeatMs == 0) {
    if (!node.online) return Presence::GONE;
    bool settled = clock_.bootMs() >= kj::max(unheardGoneMs_, deafUntilMs_);
    return settled ? Presence::GONE : Presence::UNKNOWN;
  }
  if (heard->registration == 0 || !heard->broken.empty()) return Presence::GONE;
  auto silent = clock_.bootMs() - heard->lastBeatMs;
  if (silent >= (heard->connected ? kNodeSilentMs : kLeaseOverMs)) {
    return clock_.bootMs() < deafUntilMs_ ? Presence::UNKNOWN : Presence::GONE;
  }
  return heard->connected && silent < kInDoubtMs ? Presence::ALIVE : Presence::UNKNOWN;
}

bool NodeBook::usable(const NodeInfo& node) const {
  return presence(node) == Presence::ALIVE;
}

bool NodeBook::isHeard(const NodeInfo& node) const {
  auto now = presence(node);
  if (now != Presence::UNKNOWN) return now == Presence::ALIVE;
  return nowMs() >= deafUntilMs_ && find(node.id) != nullptr && find(node.id)->registration != 0;
}

uint64_t NodeBook::silentMs(NodeId node) const {
  auto heard = find(node);
  bool never = heard == nullptr || heard->lastBeatMs == 0;
  return clock_.bootMs() - (never ? startMs_ : heard->lastBeatMs);
}

uint64_t NodeBook::goneMs(NodeId node) const {
  auto heard = find(node);
  return heard == nullptr || heard->silentSinceMs == 0 ? 0 : clock_.bootMs() - heard->silentSinceMs;
}

void NodeBook::checkOverload() {
  size_t registered = 0, late = 0;
  for (auto& [id, heard] : heard_) {
    if (heard.registration == 0) continue;
    auto silent = nowMs() - heard.lastBeatMs;
    ++registered;
    late +=
        silent >= kInDoubtMs && silent < kHearAgainMs;  // so a real outage is noticed in the end
  }
  if (late >= kLateStoresMin && 2 * late > registered)
    deafUntilMs_ = kj::max(deafUntilMs_, nowMs() + kNodeSilentMs);
}

std::map<NodeId, StoreLatency> NodeBook::latencies(const View& view) const {
  std::map<NodeId, LatencySamples> samples;
  for (auto& [id, node] : view.nodes) {
    if (find(id) != nullptr && presence(node) != Presence::GONE) samples[id] = find(id)->latency;
  }
  return compareLatencies(samples);
}

kj::Maybe<const std::string&> NodeBook::emptyWord(NodeId node) const {
  auto found = empty_.find(node);
  if (found == empty_.end() || clock_.bootMs() - found->second.toldMs > kToldMs) return nullptr;
  return found->second.word;
}

uint64_t NodeBook::admit(NodeId node, const StoreSpace& space,
                         schema::NodeControl::Client control) {
  auto& heard = heard_[node];
  heard.latency = std::exchange(heard, Heard()).latency;
  heard.registration = ++lastRegistration_;
  heard.connected = true;
  heard.lastBeatMs = heard.fullSinceMs = clock_.bootMs();
  heard.space = space;
  heard.control = kj::mv(control);
  return heard.registration;
}

Heard* NodeBook::registered(NodeId node, uint64_t registration) {
  auto found = heard_.find(node);
  if (found == heard_.end() || found->second.registration != registration) return nullptr;
  return &found->second;
}

void NodeBook::dropped(NodeId node, uint64_t registration) {
  auto heard = registered(node, registration);
  if (heard != nullptr) heard->connected = false;
}

void NodeBook::lose(NodeId node) {
  auto& heard = heard_[node];
  if (heard.silentSinceMs == 0) {
    heard.silentSinceMs = heard.lastBeatMs == 0 ? startMs_ : heard.lastBeatMs;
  }
  // A broken store may go on beating: it must learn that it is out, and may be whole again.
  if (!heard.broken.empty() && heard.connected &&
      clock_.bootMs() - heard.lastBeatMs < kNodeSilentMs) {
    return;
  }
  heard.registration = 0;
  heard.asks.clear();
  heard.control = nullptr;
}

void NodeBook::foundOlderDisk(NodeId node) {
  auto& heard = heard_[node];
  heard.olderDiskMs = nowMs();
  if (heard.lastBeatMs == 0) heard.lastBeatMs = nowMs();
  heard.connected = false;
  lose(node);
}

bool NodeBook::isClone(NodeId node, const std::string& address) {
  auto& heard = heard_[node];
  std::erase_if(heard.rivals,
                [this](auto& one) { return nowMs() > one.second.lastTriedMs + kToldMs; });
  auto& rival = heard.rivals.try_emplace(address, Heard::Rival{heard.beats}).first->second;
  rival.lastTriedMs = nowMs();
  // The last beat of a store that has moved may arrive late, but a second one cannot follow.
  return heard.beats > rival.firstBeats + 1;
}

bool NodeBook::hasOlderDisk(const Heard& heard) const {
  return heard.olderDiskMs != 0 && nowMs() - heard.olderDiskMs < kToldMs;
}

void NodeBook::awaited(NodeId node) {
  auto& heard = heard_[node];
  heard = Heard();
  heard.registration = ++lastRegistration_;
  heard.lastBeatMs = nowMs();
}

}  // namespace dfs
