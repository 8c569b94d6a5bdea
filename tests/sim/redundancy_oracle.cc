#include "tests/sim/redundancy_oracle.h"

#include <algorithm>

namespace dfs {

std::string policyLabel(std::optional<StoragePolicy> policy) {
  if (!policy) return "none";
  return className(policy->storageClass) +
         (policy->replicas == 0 ? "" : " x" + std::to_string(policy->replicas));
}

void RedundancyOracle::policyChanged(InodeId directory, std::optional<StoragePolicy> policy) {
  if (policy) {
    policies_[directory] = *policy;
  } else {
    policies_.erase(directory);
  }
  oldBlocks_.clear();
  for (auto& live : liveBlocks()) oldBlocks_.emplace(live.file, live.block);
  std::map<InodeId, LiveFile> all;
  listFiles(kRootInode, "", {}, all);
  linkedAcross_.clear();
  for (auto& [ino, file] : all) {
    if (file.policies.size() > 1) linkedAcross_.insert(ino);
  }
}

void RedundancyOracle::listFiles(InodeId directory, const std::string& path,
                                 StoragePolicy inherited, std::map<InodeId, LiveFile>& into) {
  auto own = policies_.find(directory);
  auto policy = own != policies_.end() ? own->second : inherited;
  auto entries = queries().readdir(directory, 2, 100'000);
  for (auto& entry : *entries) {
    auto below = path + "/" + entry.name;
    if (entry.kind == schema::Kind::DIRECTORY) listFiles(entry.ino, below, policy, into);
    if (entry.kind != schema::Kind::FILE) continue;
    into[entry.ino].path = below;
    into[entry.ino].policies.insert(policy);
  }
}

std::vector<InodeId> RedundancyOracle::files() {
  std::map<InodeId, LiveFile> all;
  listFiles(kRootInode, "", {}, all);
  std::vector<InodeId> inos;
  inos.reserve(all.size());
  for (auto& [ino, file] : all) inos.push_back(ino);
  return inos;
}

StoragePolicy RedundancyOracle::decisive(const std::set<StoragePolicy>& policies) const {
  // Most replicas; then a fixed count; then SSDs, hard disks, auto (J4).
  return std::ranges::max(policies, {}, [this](StoragePolicy one) {
    int rankOfClass =
        one.storageClass == StorageClass::SSD ? 2 : one.storageClass == StorageClass::HDD;
    return copies(one.replicas) * 8 + (one.replicas != 0 ? 4 : 0) + rankOfClass;
  });
}

std::vector<RedundancyOracle::LiveBlock> RedundancyOracle::liveBlocks() {
  std::map<InodeId, LiveFile> all;
  listFiles(kRootInode, "", {}, all);
  auto chains = queries().view().chains;
  std::vector<LiveBlock> blocks;
  for (auto& [ino, file] : all) {
    auto rows = queries().rows(ino, 0, UINT32_MAX, UINT32_MAX);
    for (auto& row : *rows) {
      auto pool = chains.at(row.block.chain()).pool;
      bool isShort = false;
      std::string text =
          kj::str("block ", row.index, " of ", file.path, " (ino ", ino.value, ") in pool ",
                  policyLabel(StoragePolicy{pool.storageClass, pool.replicas}), " under")
              .cStr();
      for (auto policy : file.policies) {
        isShort = isShort || copies(pool.replicas) < copies(policy.replicas);
        text += " " + policyLabel(policy);
      }
      auto policy = decisive(file.policies);
      bool hasClass =
          policy.storageClass == StorageClass::ANY || policy.storageClass == pool.storageClass;
      // New blocks keep a fixed count apart from the cluster's, even if they are equal now.
      bool matches = hasClass && pool.replicas == policy.replicas;
      bool isMisplaced = !hasClass || copies(pool.replicas) != copies(policy.replicas);
      blocks.push_back({ino, row.block, pool, isShort, matches, isMisplaced, text});
    }
  }
  return blocks;
}

std::vector<std::string> RedundancyOracle::wrongNewBlocks() {
  std::vector<std::string> wrong;
  for (auto& live : liveBlocks()) {
    if (live.meetsPolicy || oldBlocks_.contains({live.file, live.block})) continue;
    if (excusedFiles_.contains(live.file)) continue;
    if (linkedAcross_.contains(live.file) && !live.isUnderReplicated) continue;
    wrong.push_back(live.text + " is new, and does not meet the policy");
  }
  return wrong;
}

RedundancyOracle::Shortfall RedundancyOracle::shortfall() {
  Shortfall found;
  for (auto& live : liveBlocks()) {
    if (live.isMisplaced) found.misplaced.insert(live.file);
    if (live.isUnderReplicated) found.underReplicated.insert(live.file);
  }
  return found;
}

StorageClass RedundancyOracle::classOf(uint32_t store) const {
  auto corrected = classes_.find(store);
  return corrected != classes_.end() ? corrected->second : cluster_.classOf(store);
}

size_t RedundancyOracle::hostsWith(StorageClass storageClass) const {
  std::set<std::string> hosts;
  for (uint32_t i = 0; i < cluster_.stores(); ++i) {
    if (cluster_.storeRuns(i) && (storageClass == StorageClass::ANY || classOf(i) == storageClass))
      hosts.insert(cluster_.hostOf(i));
  }
  return hosts.size();
}

std::vector<std::string> RedundancyOracle::wrongReplicas() {
  std::vector<std::string> wrong;
  for (auto& live : liveBlocks()) {
    auto stores = cluster_.storesWith(live.block);
    size_t promised = copies(live.pool.replicas), ofClass = 0;
    std::set<std::string> hosts;
    std::string names;
    for (auto i : stores) {
      hosts.insert(cluster_.hostOf(i));
      ofClass +=
          live.pool.storageClass == StorageClass::ANY || classOf(i) == live.pool.storageClass;
      names += " " + cluster_.storeName(i);
    }
    const char* why = nullptr;
    if (ofClass < std::min(promised, hostsWith(live.pool.storageClass))) why = "class";
    if (hosts.size() < std::min(promised, hostsWith(StorageClass::ANY))) why = "spread";
    if (stores.size() != promised) why = "number";
    if (why != nullptr)
      wrong.emplace_back(kj::str(live.text, " is on", names, ": wrong ", why).cStr());
  }
  return wrong;
}

}  // namespace dfs
