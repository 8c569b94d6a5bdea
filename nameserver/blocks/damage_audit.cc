#include "nameserver/blocks/damage_audit.h"

#include "common/async/retry.h"
#include "nameserver/blocks/scannable_chains.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kDamagedPerChainMax = 4096;

}  // namespace

void DamageAudit::readStripeReports() {
  if (cluster_.stripeCounts().lostBlocks == 0) return;
  for (auto& [id, chain] : cluster_.view().chains) {
    for (auto& stripe : chain.stripes) {
      auto* report = cluster_.stripeReport({id, stripe.code});
      if (report != nullptr && report->lostBlocks != 0)
        reported_[id].coldBlocks += report->lostBlocks;
    }
  }
}

std::set<ChainId> DamageAudit::readReports() {
  reported_.clear();
  readStripeReports();
  for (auto& node : cluster_.nodes()) {
    for (auto& [block, lost] : node.bad.listed) {
      if (lost) reported_[block.chain()].blocks.insert(block);
    }
    for (auto& [chain, counts] : node.bad.unlisted) {
      if (counts.lost != 0) reported_[chain].unlistedBlocks += counts.lost;
    }
  }
  std::set<ChainId> changed;
  for (auto& [id, lost] : reported_) {
    if (!results_.contains(id) || results_.at(id).reported != lost) changed.insert(id);
  }
  for (auto& [id, result] : results_) {
    if (result.reported != Losses() && !reported_.contains(id)) changed.insert(id);
  }
  return changed;
}

void DamageAudit::request(ScanRequests& requests) {
  requests.changed.merge(readReports());
  for (auto& [id, result] : results_) requests.watched.insert(id);
}

bool DamageAudit::suspects(const ChainInfo& chain) const {
  auto checked = checked_.find(chain.id);
  return checked == checked_.end() || mayHaveOtherMembers(chain, checked->second) ||
         results_.contains(chain.id) || reported_.contains(chain.id);
}

void DamageAudit::begin(ChainId chain) {
  auto* info = cluster_.view().chain(chain);
  began_[chain] = info == nullptr ? 0 : info->epoch;
}

Task<void> DamageAudit::check(const ScanPage& page) {
  auto [partial, isFirst] = partial_.try_emplace(page.chain);
  auto& result = partial->second;
  if (isFirst && reported_.contains(page.chain)) result.reported = reported_.at(page.chain);
  std::vector<Suspect> suspects;
  for (auto& block : page.blocks) {
    bool mayBeLost =
        result.reported.unlistedBlocks != 0 || result.reported.blocks.contains(block.id);
    bool isWhole = !block.head.isLost && !mayBeLost;
    uint32_t intact = isWhole ? block.head.length : 0;
    for (auto& use : block.uses) {
      if (use.end > intact) suspects.push_back({use});
    }
  }
  if (suspects.empty()) co_return;
  auto replicas = servingReplicas(cluster_.view(), page.chain);
  if (replicas.empty()) kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "a chain has stopped"));
  for (auto replica : replicas) {
    if (!suspects.empty()) co_await ask(replica.node, suspects);
  }
  for (auto& suspect : suspects) {
    // The row is read again: the file may have been cut or removed meanwhile.
    auto user = userOf(kv_, suspect.use, suspect.intact);
    auto& into = user == BlockUser::FILE ? result.files : result.history;
    if (user != BlockUser::NOBODY && into.size() < kDamagedPerChainMax)
      into.insert(suspect.use.ino);
  }
}

void DamageAudit::finish(ChainId chain) {
  auto result = kj::mv(partial_.extract(chain).mapped());
  checked_[chain] = began_[chain];
  results_.erase(chain);
  if (result.reported != Losses() || !result.files.empty() || !result.history.empty())
    results_.emplace(chain, kj::mv(result));
}

Task<void> DamageAudit::ask(NodeId node, std::vector<Suspect>& suspects) {
  std::vector<BlockId> blocks;
  blocks.reserve(suspects.size());
  for (auto& suspect : suspects) blocks.push_back(suspect.use.block);
  auto bytes = co_await askIntactBytes(env_, cluster_, node, kj::mv(blocks));
  if (!bytes.ok())
    kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "a store does not answer for the chain"));
  for (size_t i = 0; i < bytes->size(); ++i)
    suspects[i].intact = std::max(suspects[i].intact, (*bytes)[i]);
  std::erase_if(suspects, [](auto& s) { return s.intact >= s.use.end; });
}

size_t DamageAudit::count(std::set<InodeId> Result::*which) const {
  std::vector<InodeId> all;
  for (auto& [id, result] : results_)
    all.insert(all.end(), (result.*which).begin(), (result.*which).end());
  std::sort(all.begin(), all.end());
  return static_cast<size_t>(std::unique(all.begin(), all.end()) - all.begin());
}

bool DamageAudit::hasDamagedFiles() const {
  return std::ranges::any_of(results_, [](const auto& one) { return !one.second.files.empty(); });
}

bool DamageAudit::hasSeenAllChains() const {
  return std::ranges::all_of(cluster_.view().chains,
                             [this](const auto& one) { return checked_.contains(one.first); });
}

void DamageAudit::amendHealth(std::vector<HealthSentence>& all, bool hasMirrors) {
  size_t unchecked = 0;
  bool newlyLost = false, capped = false;
  auto changed = readReports();
  ScannableChains scannable(cluster_);
  for (auto& [id, chain] : cluster_.view().chains) {
    bool isNew = !checked_.contains(id), isChanged = changed.contains(id);
    if ((!isNew && !isChanged) || !scannable.contains(chain)) continue;
    unchecked += isNew;
    newlyLost |= isChanged;
  }
  for (auto& [id, result] : results_) capped = capped || result.files.size() == kDamagedPerChainMax;
  if (auto files = damagedFiles()) {
    // A mirror passes removals on, perhaps to the side that has the last intact copy.
    const char* advice =
        hasMirrors
            ? "list the files with `dfs lost ls`. In a mirror, `dfs mirror sync DIR` fetches "
              "them again; in a directory that is mirrored, copy them back from the mirror"
            : "list the files with `dfs lost ls`, restore those that you need, and run "
              "`dfs lost rm`; remove the snapshots that it names";
    all.insert(all.begin(),
               {true, "FILES_DAMAGED",
                (capped ? "at least " : "") + std::to_string(files) +
                    (files == 1 ? " file is" : " files are") +
                    " damaged: some data has no readable replica",
                "reading the lost parts fails (Input/output error)",
                "the errors persist until these parts are overwritten or truncated", advice, 0});
  } else if (!newlyLost) {
    std::erase_if(all, [](auto& s) { return s.code == "BLOCKS_LOST"; });
  }
  if (auto old = count(&Result::history)) {
    all.push_back(
        {false, "HISTORY_DAMAGED",
         "deleted files and old versions with unreadable parts: " + std::to_string(old),
         "they cannot be restored in full", "they expire as usual",
         hasMirrors ? "`dfs lost ls --json` lists them; `dfs trash purge` drops them"
                    : "`dfs lost ls --json` lists them; `dfs lost rm` drops them, and `dfs trash "
                      "purge` also those that have intact older versions",
         0, true});
  }
  if (unchecked != 0) {
    all.push_back({false, "FILES_UNCHECKED", "files are being compared with the stored blocks",
                   "missing data may not be reported yet",
                   std::to_string(unchecked) + " chains remain", "wait", 0, true});
  }
}

}  // namespace dfs
