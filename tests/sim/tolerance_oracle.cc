#include "tests/sim/tolerance_oracle.h"

#include "storaged/replica/replica_client.h"
#include "tests/sim/fragment_oracle.h"

#include <bit>

namespace dfs {
namespace {

constexpr uint64_t kSampleMs = 2'000;
constexpr uint64_t kDetectionMs = 20'000;  // so long a failure may go unreported

template <typename DomainOf> uint8_t survivedIn(const StoredForm& form, DomainOf domainOf) {
  std::map<std::string, size_t> numbers;
  for (auto [store, position] : form.pieces) numbers.emplace(domainOf(store), numbers.size());
  size_t needed = form.code ? form.code.data : 1;
  auto fewestFatal = static_cast<int>(numbers.size());
  for (uint32_t failed = 0; failed < 1U << numbers.size(); ++failed) {
    std::set<uint32_t> left;
    for (auto [store, position] : form.pieces) {
      if ((failed >> numbers.at(domainOf(store)) & 1) == 0) left.insert(position);
    }
    if (left.size() < needed) fewestFatal = std::min(fewestFatal, std::popcount(failed));
  }
  return static_cast<uint8_t>(std::max(fewestFatal - 1, 0));
}

StoredForm formOf(const FragmentOracle::Block& block) {
  const auto& newest = *std::ranges::max_element(
      block.replicas, [](auto& a, auto& b) { return older(a.state.at, b.state.at); });
  StoredForm form;
  if (!newest.manifest) {
    for (const auto& replica : block.replicas) form.pieces.emplace(replica.store, 0);
    return form;
  }
  form.code = newest.manifest->code;
  for (const auto& one : block.fragments) {
    if (one.label.manifest.encode() == newest.state.label)
      form.pieces.emplace(one.store, one.label.position);
  }
  return form;
}

FailureTolerance promisedFor(Cluster& cluster, BlockId block, ErasureCode code) {
  if (code) return cluster.stripeOutlook(code).tolerance;
  auto pool = cluster.view().chains.at(block.chain()).pool;
  auto outlook = cluster.outlook({pool.storageClass, pool.replicas});
  return {outlook.diskFailures, outlook.hostFailures, outlook.zoneFailures};
}

bool isInUse(const View& view, std::pair<ErasureCode, uint8_t> form) {
  return std::ranges::any_of(view.chains, [&form](const auto& one) {
    const auto& chain = one.second;
    return form.first ? chain.stripe(form.first) != nullptr : chain.replicas == form.second;
  });
}

}  // namespace

bool isBelow(FailureTolerance one, FailureTolerance other) {
  return one.disks < other.disks || one.hosts < other.hosts || one.zones < other.zones;
}

std::string textOf(FailureTolerance tolerance) {
  return kj::str(tolerance.disks, " disks, ", tolerance.hosts, " hosts, ", tolerance.zones,
                 " zones")
      .cStr();
}

std::map<BlockId, StoredForm> storedForms(SimCluster& cluster) {
  std::map<BlockId, StoredForm> forms;
  FragmentOracle stored(cluster);
  for (const auto& [id, block] : stored.blocks()) {
    if (!block.isNamed || block.replicas.empty()) continue;
    auto& form = forms[id] = formOf(block);
    form.survives = {survivedIn(form, [&](uint32_t i) { return cluster.storeName(i); }),
                     survivedIn(form, [&](uint32_t i) { return cluster.hostOf(i); }),
                     survivedIn(form, [&](uint32_t i) {
                       return cluster.zoneOf(i).empty() ? cluster.hostOf(i) : cluster.zoneOf(i);
                     })};
  }
  return forms;
}

void ToleranceOracle::sample() {
  auto nowMs = cluster_.world.time.nowNs() / 1'000'000;
  if (nowMs < nextMs_ || !violation_.empty()) return;
  nextMs_ = nowMs + kSampleMs;
  auto before = std::exchange(shortSinceMs_, {});
  auto leader = cluster_.leader();
  if (!leader) return;
  auto& cluster = *cluster_.member(*leader)->leader()->cluster;
  std::erase_if(highestPromises_, [&](auto& one) { return !isInUse(cluster.view(), one.first); });
  if (!std::ranges::all_of(cluster.health(), &HealthSentence::notice)) return;
  std::map<std::pair<ChainId, ErasureCode>, FailureTolerance> promises;
  for (const auto& [id, form] : storedForms(cluster_)) {
    ++blocksChecked_;
    auto [promise, isNew] = promises.try_emplace({id.chain(), form.code});
    if (isNew) {
      auto now = promisedFor(cluster, id, form.code);
      // A chain has another replica count than its pool while that changes.
      auto replicas = form.code ? 0 : now.disks + 1;
      auto& most = highestPromises_[{form.code, replicas}];
      most = {now.disks, std::max(most.hosts, now.hosts), std::max(most.zones, now.zones)};
      promise->second = most;
    }
    if (!isBelow(form.survives, promise->second)) continue;
    auto since = shortSinceMs_[id] = before.contains(id) ? before[id] : nowMs;
    if (nowMs < since + kDetectionMs) continue;
    violation_ = "health is ok, but block " + std::to_string(id.value) + " (" +
                 coldName(form.code) + ") survives " + textOf(form.survives) + " instead of " +
                 textOf(promise->second);
  }
}

}  // namespace dfs
