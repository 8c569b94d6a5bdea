#include "nameserver/cluster/store_registry.h"

#include "nameserver/cluster/partial_failures.h"

namespace dfs {
namespace {

constexpr uint64_t kReportExpiryMs = 10'000;
// A store that waits for its disk, or was refused, tries again every few seconds.
constexpr size_t kLateStoresMin = 5;
constexpr uint64_t kLeaseOverMs = kNodeLeaseMs * (1000 + kDriftPerMille) / 1000 + kLeaseMarginMs;
static_assert(kInDoubtMs >= 4 * kBeatMs && kLeaseOverMs > kInDoubtMs);
constexpr uint64_t kLeaderDiscoveryMs = 1'500;

}  // namespace

void StoreLiveness::noteFragments(std::shared_ptr<const FragmentBytes> told) {
  fragments = kj::mv(told);
  fragmentBytes = 0;
  for (auto& [place, bytes] : *fragments) fragmentBytes += bytes;
}

StoreRegistry::StoreRegistry(Clock& clock, const ClusterOptions& options)
    : clock_(clock),
      replaceAfterMs_(options.replaceAfterMs),
      startMs_(clock.bootMs()),
      registerByMs_(options.predecessorMs == 0 ? startMs_ + kNodesSettleMs
                                               : kj::max(options.predecessorMs + kLeaseOverMs,
                                                         startMs_ + kLeaderDiscoveryMs)),
      loneWaits_(options.resumeAfterMs) {}

const StoreLiveness* StoreRegistry::find(NodeId node) const {
  auto found = stores_.find(node);
  return found == stores_.end() ? nullptr : &found->second;
}

Presence StoreRegistry::presence(const NodeInfo& node) const {
  auto store = find(node.id);
  if (store == nullptr || store->lastBeatMs == 0) {
    if (!node.online) return Presence::GONE;
    bool settled = clock_.bootMs() >= kj::max(registerByMs_, detectionResumesMs_);
    return settled ? Presence::GONE : Presence::UNKNOWN;
  }
  if (store->registration == 0 || !store->broken.empty()) return Presence::GONE;
  auto silent = clock_.bootMs() - store->lastBeatMs;
  if (silent >= (store->connected ? kNodeSilentMs : kLeaseOverMs)) {
    return clock_.bootMs() < detectionResumesMs_ ? Presence::UNKNOWN : Presence::GONE;
  }
  return store->connected && silent < kInDoubtMs ? Presence::ALIVE : Presence::UNKNOWN;
}

bool StoreRegistry::usable(const NodeInfo& node) const {
  return presence(node) == Presence::ALIVE;
}

bool StoreRegistry::isResponsive(const NodeInfo& node) const {
  auto now = presence(node);
  if (now != Presence::UNKNOWN) return now == Presence::ALIVE;
  return nowMs() >= detectionResumesMs_ && find(node.id) != nullptr &&
         find(node.id)->registration != 0;
}

uint64_t StoreRegistry::silentMs(NodeId node) const {
  auto store = find(node);
  bool never = store == nullptr || store->lastBeatMs == 0;
  return clock_.bootMs() - (never ? startMs_ : store->lastBeatMs);
}

uint64_t StoreRegistry::goneMs(NodeId node) const {
  auto store = find(node);
  return store == nullptr || store->silentSinceMs == 0 ? 0 : clock_.bootMs() - store->silentSinceMs;
}

void StoreRegistry::checkOverload() {
  size_t registered = 0, late = 0;
  for (auto& [id, store] : stores_) {
    if (store.registration == 0) continue;
    auto silent = nowMs() - store.lastBeatMs;
    ++registered;
    // The upper bound lets a real outage be detected in the end.
    late += silent >= kInDoubtMs && silent < kHearAgainMs;
  }
  if (late >= kLateStoresMin && 2 * late > registered)
    detectionResumesMs_ = kj::max(detectionResumesMs_, nowMs() + kNodeSilentMs);
}

std::map<NodeId, StoreLatency> StoreRegistry::latencies(const View& view) const {
  std::map<NodeId, LatencySamples> samples;
  for (auto& [id, node] : view.nodes) {
    if (find(id) != nullptr && presence(node) != Presence::GONE) samples[id] = find(id)->latency;
  }
  return compareLatencies(samples);
}

StoreSummaries StoreRegistry::summaries(const View& view) const {
  StoreSummaries all;
  auto tooLong = [this](uint64_t ms) { return replaceAfterMs_ != 0 && ms >= replaceAfterMs_; };
  for (auto& [id, node] : view.nodes) {
    auto& summary = all[id];
    summary.alive = usable(node);
    summary.gone = presence(node) == Presence::GONE;
    summary.isMaintained = node.role.maintainedUntilSec != 0;
    summary.lost = summary.gone && (node.role.duty == Duty::SUPERSEDED ||
                                    (tooLong(goneMs(id)) && !summary.isMaintained));
    auto store = find(id);
    if (store == nullptr) continue;
    summary.counted = !store->counting;
    summary.room = store->space.usable();
    summary.space = store->space;
    summary.held = store->held;
    summary.fragments = store->fragments;
    summary.fragmentBytes = store->fragmentBytes;
    summary.stripes = store->stripes;
    summary.bad = store->bad.chainsToRepair();  // no member needs to stay for a lost block
    summary.isUnverified = store->bad.isUnverified;
  }
  for (auto& [id, failure] : partialFailures(view, *this)) {
    all[id].suspicion = failure.suspicion;
    for (auto& [other, sinceMs] : failure.apart) all[id].apart[other] = tooLong(nowMs() - sinceMs);
  }
  return all;
}

const BlockSample& StoreRegistry::setAside(const NodeInfo& node) const {
  const auto* store = find(node.id);
  return store != nullptr && store->setAside ? *store->setAside : node.setAside;
}

std::vector<NodeId> StoreRegistry::absentNamesakes(const View& view, const std::string& name,
                                                   const std::string& host) const {
  std::vector<NodeId> absent;
  for (auto& [id, node] : view.nodes) {
    bool missed = !usable(node) && node.role.duty != Duty::SUPERSEDED;
    if (missed && node.name == name && node.host == host) absent.push_back(id);
  }
  return absent;
}

bool StoreRegistry::takeSample(const View& view) {
  auto before = std::exchange(sample_, {});
  for (auto& [id, node] : view.nodes) sample_[id] = presence(node);
  return sample_ != before;
}

void StoreRegistry::deregisterGone(const View& view) {
  for (auto& [id, sampled] : sample_) {
    if (sampled != Presence::GONE) continue;
    auto& store = stores_[id];
    if (store.silentSinceMs == 0) {
      auto& name = view.nodes.at(id).name;
      auto& broken = store.broken;
      auto silentMs = this->silentMs(id);
      KJ_LOG(WARNING, "a storage daemon is out of service", name, silentMs, broken);
    }
    deregister(id);
  }
}

kj::Maybe<const std::string&> StoreRegistry::replacementCommand(NodeId node) const {
  auto found = empty_.find(node);
  if (found == empty_.end() || nowMs() - found->second.reportedMs > kReportExpiryMs) return nullptr;
  return found->second.command;
}

uint64_t StoreRegistry::admit(NodeId node, const StoreSpace& space,
                              schema::NodeControl::Client control) {
  auto& store = stores_[node];
  auto before = std::exchange(store, StoreLiveness());
  store.latency = kj::mv(before.latency);
  store.awaitsNobodyIn = kj::mv(before.awaitsNobodyIn);
  store.setAside = kj::mv(before.setAside);
  store.registration = ++lastRegistration_;
  store.connected = true;
  store.lastBeatMs = store.fullSinceMs = clock_.bootMs();
  store.space = space;
  store.control = kj::mv(control);
  return store.registration;
}

StoreLiveness* StoreRegistry::registered(NodeId node, uint64_t registration) {
  auto found = stores_.find(node);
  if (found == stores_.end() || found->second.registration != registration) return nullptr;
  return &found->second;
}

void StoreRegistry::dropped(NodeId node, uint64_t registration) {
  auto store = registered(node, registration);
  if (store != nullptr) store->connected = false;
}

void StoreRegistry::deregister(NodeId node) {
  auto& store = stores_[node];
  if (store.silentSinceMs == 0) {
    store.silentSinceMs = store.lastBeatMs == 0 ? startMs_ : store.lastBeatMs;
  }
  // A broken store keeps its registration: heartbeats tell it that it is out of service, and it may recover.
  if (!store.broken.empty() && store.connected &&
      clock_.bootMs() - store.lastBeatMs < kNodeSilentMs) {
    return;
  }
  store.registration = 0;
  store.asks.clear();
  store.control = nullptr;
}

void StoreRegistry::foundOlderDisk(NodeId node) {
  auto& store = stores_[node];
  store.olderDiskMs = nowMs();
  if (store.lastBeatMs == 0) store.lastBeatMs = nowMs();
  store.connected = false;
  deregister(node);
}

bool StoreRegistry::isClone(NodeId node, const std::string& address) {
  auto& store = stores_[node];
  std::erase_if(store.rivals,
                [this](auto& one) { return nowMs() > one.second.lastTriedMs + kReportExpiryMs; });
  auto& rival = store.rivals.try_emplace(address, StoreLiveness::Rival{store.beats}).first->second;
  rival.lastTriedMs = nowMs();
  // The last beat of a store that has moved may arrive late, but a second one cannot follow.
  return store.beats > rival.firstBeats + 1;
}

bool StoreRegistry::hasOlderDisk(const StoreLiveness& store) const {
  return store.olderDiskMs != 0 && nowMs() - store.olderDiskMs < kReportExpiryMs;
}

void StoreRegistry::expectRegistration(NodeId node) {
  auto& store = stores_[node];
  store = StoreLiveness();
  store.registration = ++lastRegistration_;
  store.lastBeatMs = nowMs();
  sample_[node] = Presence::UNKNOWN;
}

}  // namespace dfs
