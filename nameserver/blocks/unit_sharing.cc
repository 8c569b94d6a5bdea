#include "nameserver/blocks/unit_sharing.h"

#include "common/async/retry.h"
#include "common/async/waiting.h"
#include "nameserver/cluster/store_blocks.h"

namespace dfs {
namespace {

constexpr uint64_t kSharersCallMs = 10'000;
constexpr size_t kSharersBlocksPerCall = 256;
// A store names only the neighbours by id, which are usually the versions before and after.
constexpr uint32_t kSharingHopsMax = 8;
constexpr size_t kSharingClaimsPerStep = 1024;  // exceeded by those of one block at most
// For one block. Each of its own claims is later compared with each other use.
constexpr size_t kOtherUsesMax = 2048, kUseComparisonsMax = 1U << 20;

Task<Errno> askStoreForSharers(Env& env, StoreAccess& cluster, NodeId node,
                               kj::ArrayPtr<const uint64_t> blocks, Sharers& into) {
  using Answer = capnp::Response<schema::NodeControl::SharersResults>;
  auto control = cluster.control(node);
  if (control == nullptr) co_return Errno::AGAIN;
  auto request = KJ_ASSERT_NONNULL(control).sharersRequest();
  request.setBlocks(blocks);
  auto tried = co_await attempt(withTimeout<Answer>(env, kSharersCallMs, request.send()));
  KJ_IF_MAYBE(e, tried.failure) co_return errnoOf(*e);
  auto& answer = KJ_ASSERT_NONNULL(tried.value);
  for (auto one : answer.getSharers())
    into.of[BlockId(one.getBlock())][BlockId(one.getOther())] = fromBitmap(one.getUnits());
  co_return answer.getErr();
}

struct Neighbour {
  std::vector<meta::BlockClaim> claims;  // only the greatest user of each unit
  uint32_t endInSnapshots = 0;
};

size_t readNeighbour(meta::Store store, BlockId block, Neighbour& into) {
  // Returns the number of claims that it has read.
  if (meta::hasTooManyClaims(store, block)) return meta::kClaimsPerStepMax;
  auto claims = meta::claimsOn(store, block);
  into.endInSnapshots = meta::endInSnapshots(store, block, claims);
  for (auto& claim : claims) {
    if (unitsTouched(0, claim.begin) < unitsTouched(0, claim.end)) into.claims.push_back(claim);
  }
  return claims.size();
}

class SharingSearch {
  // Breadth first. A unit is followed until it is known to count elsewhere.
 public:
  explicit SharingSearch(SharedBlock& block)
      : block_(block), frontier_{{block.id, ~UnitSet()}}, seen_(frontier_) {}

  const std::map<BlockId, UnitSet>& frontier() const { return frontier_; }

  void advance(const Sharers& sharers) {
    for (auto& [from, followed] : std::exchange(frontier_, {})) {
      for (auto& [other, units] : sharers.of.at(from)) {
        auto fresh = followed & units & ~seen_[other];
        if (fresh.none()) continue;
        seen_[other] |= fresh;
        frontier_[other] |= fresh;
      }
    }
  }

  void addUses(BlockId other, const Neighbour& neighbour) {  // of a block in the frontier
    auto& units = frontier_.at(other);
    auto usesMax = std::min(kOtherUsesMax, kUseComparisonsMax / block_.claims.size());
    block_.inSnapshots |= units & unitsTouchedBy({0, neighbour.endInSnapshots});
    for (auto& claim : neighbour.claims) {
      if (block_.others.size() == usesMax) return;
      block_.others.push_back({claim.user, other, units & unitsTouchedBy({0, claim.end})});
    }
  }

  void dropCountedUnits() {
    auto open = ~block_.countedElsewhere(block_.claims.front().user);
    for (auto& [other, units] : frontier_) units &= open;
    std::erase_if(frontier_, [](auto& one) { return one.second.none(); });
  }

 private:
  SharedBlock& block_;
  std::map<BlockId, UnitSet> frontier_, seen_;
};

}  // namespace

Task<Sharers> askSharers(Env& env, StoreAccess& cluster, std::vector<BlockId> blocks) {
  Sharers sharers;
  std::map<NodeId, std::vector<uint64_t>> byHead;
  for (auto block : blocks) {
    auto replicas = servingReplicas(cluster.view(), block.chain());
    byHead[replicas.empty() ? NodeId() : replicas.front().node].push_back(block.value);
  }
  for (auto& [head, ids] : byHead) {
    auto err = head ? Errno::OK : Errno::AGAIN;
    for (size_t at = 0; at < ids.size() && err == Errno::OK; at += kSharersBlocksPerCall) {
      auto piece = kj::arrayPtr(&ids[at], std::min(kSharersBlocksPerCall, ids.size() - at));
      err = co_await askStoreForSharers(env, cluster, head, piece, sharers);
    }
    sharers.complete &= err == Errno::OK;
  }
  co_return kj::mv(sharers);
}

UnitSet SharedBlock::countedElsewhere(meta::BlockUser user) const {
  UnitSet units;
  for (auto& use : others) {
    if (use.user > user || (use.user == user && use.through > id)) units |= use.units;
  }
  return units;
}

Task<bool> findOtherUses(Clock& clock, Queries& queries, const AskSharers& ask,
                         std::vector<SharedBlock>& blocks) {
  std::vector<SharingSearch> searches(blocks.begin(), blocks.end());
  Sharers sharers;
  std::map<BlockId, Neighbour> neighbours;
  size_t spent = 0;
  for (uint32_t hop = 0; hop < kSharingHopsMax; ++hop) {
    std::vector<BlockId> unknown;
    for (auto& search : searches) {
      for (auto& [block, units] : search.frontier()) {
        if (sharers.of.try_emplace(block).second) unknown.push_back(block);
      }
    }
    if (!unknown.empty()) {
      auto told = co_await ask(kj::mv(unknown));
      for (auto& [block, others] : told.of) sharers.of[block] = kj::mv(others);
      sharers.complete &= told.complete;
    }
    for (auto& search : searches) {
      search.advance(sharers);
      for (auto& reached : search.frontier()) {
        if (spent >= kSharingClaimsPerStep) {
          co_await clock.sleep(1);
          spent = 0;
        }
        auto other = reached.first;
        if (!neighbours.contains(other))
          spent += readNeighbour(queries.store(), other, neighbours[other]);
        search.addUses(other, neighbours[other]);
        spent += 1 + neighbours[other].claims.size();
      }
      search.dropCountedUnits();
    }
  }
  co_return sharers.complete;
}

}  // namespace dfs
