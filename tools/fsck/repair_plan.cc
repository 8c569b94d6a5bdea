#include "tools/fsck/repair_plan.h"

#include "common/cluster/replica_rank.h"

namespace dfs::fsck {
namespace {

void planCopies(const Picture& picture, BlockId block, Repairs& repairs) {
  // Every serving member gets the newest copy that matches its sums; of equally new ones that of the first in the chain (C16).
  auto chain = picture.view.chain(block.chain());
  if (chain == nullptr) return;
  std::map<NodeId, const Copy*> good;
  NodeId best;
  auto rank = [&](NodeId id) { return ReplicaRank{good[id]->epoch, good[id]->version}; };
  for (auto& m : chain->members) {
    auto store = picture.stores.find(m.node);
    if (m.state != MemberState::SERVING || store == picture.stores.end()) continue;
    auto copy = store->second.find(block);
    bool isGood = copy != store->second.end() && !copy->second.isBadReplica();
    good[m.node] = isGood ? &copy->second : nullptr;
    if (good[m.node] != nullptr && (!best || rank(m.node).outranks(rank(best)))) best = m.node;
  }
  for (auto& [id, copy] : good) {
    if (best && (copy == nullptr || !copy->sameAs(*good[best]))) repairs.copies[{block, id}] = best;
  }
}

}  // namespace

std::string Repairs::text() const {
  auto text = std::to_string(copies.size()) + " missing or differing replicas are rebuilt, " +
              std::to_string(unnamed.size()) + " unreferenced blocks are deleted";
  if (!reconciled.empty())
    text =
        "the fragments of " + std::to_string(reconciled.size()) + " blocks are repaired, " + text;
  return kept.empty()
             ? text
             : text + ", and so are the " + std::to_string(kept.size()) + " that were kept";
}

Repairs planRepairs(const Checked& checked, bool discardKept) {
  Repairs repairs;
  for (auto& [key, p] : checked.problems) {
    if (p.isOfFragments) {
      repairs.reconciled.insert(p.block);
      continue;
    }
    if (p.ino != 0) planCopies(checked.picture, p.block, repairs);
    if (p.ino == 0 && p.block != BlockId()) repairs.unnamed.insert(p.block);
  }
  if (discardKept) repairs.kept = checked.kept;
  return repairs;
}

}  // namespace dfs::fsck
