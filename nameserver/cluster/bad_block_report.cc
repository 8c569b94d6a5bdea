#include "nameserver/cluster/bad_block_report.h"

#include <algorithm>

namespace dfs {

uint64_t BadBlockReport::count() const {
  uint64_t total = listed.size();
  for (const auto& [chain, counts] : unlisted) total += counts.repairable + counts.lost;
  return total;
}

std::set<ChainId> BadBlockReport::chainsToRepair() const {
  std::set<ChainId> chains;
  for (auto [block, isLost] : listed) {
    if (!isLost) chains.insert(block.chain());
  }
  for (const auto& [chain, counts] : unlisted) {
    if (counts.repairable != 0) chains.insert(chain);
  }
  return chains;
}

bool BadBlockReport::hasLost() const {
  return std::ranges::any_of(listed, [](const auto& entry) { return entry.second; }) ||
         std::ranges::any_of(unlisted, [](const auto& entry) { return entry.second.lost != 0; });
}

BadBlockReport readBadBlocks(capnp::List<schema::Registration::BadBlock>::Reader list,
                             schema::Damage::Reader damage) {
  BadBlockReport report;
  report.isUnverified = damage.getUnverified();
  for (auto chain : damage.getChains())
    report.unlisted[ChainId(chain.getChain())] = {chain.getRepairable(), chain.getLost()};
  for (auto entry : list) {
    if (report.listed.size() == schema::Registration::LISTED_BAD_BLOCKS_MAX) break;
    BlockId block(entry.getBlock());
    report.listed[block] = entry.getLost();
    auto& counts = report.unlisted[block.chain()];
    auto& count = entry.getLost() ? counts.lost : counts.repairable;
    if (count > 0) --count;
  }
  std::erase_if(report.unlisted, [](const auto& entry) {
    return entry.second.repairable == 0 && entry.second.lost == 0;
  });
  return report;
}

BadBlockReport::Counts countBadBlocks(const std::vector<const BadBlockReport*>& reports) {
  BadBlockReport all;
  for (const auto* report : reports) {
    for (auto [block, isLost] : report->listed) all.listed[block] |= isLost;
    for (const auto& [chain, counts] : report->unlisted) {
      auto& most = all.unlisted[chain];
      most = {std::max(most.repairable, counts.repairable), std::max(most.lost, counts.lost)};
    }
  }
  BadBlockReport::Counts total;
  for (auto [block, isLost] : all.listed) ++(isLost ? total.lost : total.repairable);
  for (const auto& [chain, counts] : all.unlisted) {
    total.repairable += counts.repairable;
    total.lost += counts.lost;
  }
  return total;
}

}  // namespace dfs
