#include "tests/sim/cluster_check.h"

#include "common/base/limits.h"
#include "nameserver/meta/block_references.h"
#include "tests/sim/fragment_oracle.h"
#include "tests/support/storaged/index_audit.h"

#include <rpc-schema/cluster.capnp.h>

namespace dfs {
namespace {

constexpr uint32_t kBlocksPerCall = 1000;
constexpr uint64_t kFragmentsSettledMs = 60'000;
constexpr uint64_t kTailsGoneMs = 700'000;  // beyond the period of the search for them
constexpr uint64_t kStraysGoneMs = 9'000;   // a store deletes them within two rounds of 4 s

bool lacksOnlyLostUnits(SimCluster& cluster, BlockStore& store, BlockId block, uint32_t length) {
  // Unsynced writes that a power cut took stay marked as lost (B5). Every other unit must read.
  auto lost = store.lost(block);
  for (uint32_t unit = 0; unit < unitsUpTo(length); ++unit) {
    if (lost[unit]) continue;
    auto read = store.read(block, unit * kUnitBytes, 1).then([](auto&& got) { return got.err(); });
    if (cluster.within<Errno>(10'000, kj::mv(read)).orDefault(Errno::IO) != Errno::OK) return false;
  }
  return lost.any();
}

Task<void> askCheck(SimCluster& cluster, std::vector<std::string>& problems) {
  auto connection = co_await cluster.dialLeader();
  auto door = connection->bootstrap().castAs<schema::NameDoor>();
  auto admin = door.adminRequest().send().getAdmin();
  auto settled = co_await admin.settleRequest().send();
  if (settled.getErr() != Errno::OK) problems.push_back("settle is refused");
  std::string cursor;
  do {
    auto request = admin.checkRequest();
    request.setCursor(Bytes(reinterpret_cast<const kj::byte*>(cursor.data()), cursor.size()));
    auto answer = co_await request.send();
    for (auto p : answer.getProblems()) problems.push_back(p.getText().cStr());
    auto next = answer.getNext();
    cursor = std::string(reinterpret_cast<const char*>(next.begin()), next.size());
  } while (!cursor.empty());
}

Task<void> askNamed(SimCluster& cluster, std::map<uint64_t, schema::Admin::Use>& named) {
  auto connection = co_await cluster.dialLeader();
  auto door = connection->bootstrap().castAs<schema::NameDoor>();
  auto admin = door.adminRequest().send().getAdmin();
  for (uint64_t above = 0;;) {
    auto request = admin.namedBlocksRequest();
    request.setAbove(above);
    request.setBlocksMax(kBlocksPerCall);
    auto answer = co_await request.send();
    for (auto b : answer.getBlocks()) {
      above = b.getBlock();
      auto& use = named.emplace(b.getBlock(), b.getUse()).first->second;
      if (b.getUse() == schema::Admin::Use::ROW) use = b.getUse();
    }
    if (answer.getAtEnd()) break;
  }
}

std::vector<std::string> unreferencedTails(SimCluster& cluster) {
  std::vector<std::string> tails;
  auto leader = cluster.leader();
  if (!leader) return {"no name server leads"};
  auto& queries = cluster.member(*leader)->queries();
  auto names = queries.store();
  for (uint32_t i = 0; i < cluster.stores(); ++i) {
    if (!cluster.storeRuns(i)) continue;
    auto& store = cluster.store(i).store();
    for (auto block : store.list(BlockId(), UINT32_MAX)) {
      auto stored = KJ_ASSERT_NONNULL(store.find(block));
      auto needed = meta::referencesTo(names, block).length;
      if (needed == 0 || stored.length <= needed) continue;
      auto cold = Manifest::decode(stored.label);
      if (cold && needed * cluster.shape().replicas >= cold->fragmentBytes() * cold->code.width())
        continue;  // Z6
      if (mayHoldForgottenWrites(stored.at.epoch, backupEpoch(names, block.chain()),
                                 queries.viewVersion()) ||
          (store.lost(block) & unitRange(needed / kUnitBytes - 1, needed / kUnitBytes)).any())
        continue;
      tails.emplace_back(kj::str(cluster.storeName(i), " keeps ", stored.length, " bytes of block ",
                                 block.value, ", of which ", needed, " are referenced")
                             .cStr());
    }
  }
  return tails;
}

std::map<NodeId, uint32_t> runningStores(SimCluster& cluster, const View& view) {
  std::map<NodeId, uint32_t> storeOf;
  for (auto& [id, node] : view.nodes) {
    for (uint32_t i = 0; i < cluster.stores(); ++i) {
      if (node.name == cluster.storeName(i) && cluster.storeRuns(i)) storeOf[id] = i;
    }
  }
  return storeOf;
}

std::vector<std::string> strayBlocks(SimCluster& cluster) {
  std::vector<std::string> strays;
  auto view = KJ_REQUIRE_NONNULL(cluster.view(), "no view");
  for (auto [id, i] : runningStores(cluster, view)) {
    for (auto block : cluster.store(i).store().list(BlockId(), UINT32_MAX)) {
      auto* chain = view.chain(block.chain());
      if (chain != nullptr && chain->stateOf(id) == nullptr)
        strays.emplace_back(
            kj::str("block ", block.value, " is left on ", cluster.storeName(i)).cStr());
    }
  }
  return strays;
}

void checkFragments(SimCluster& cluster, std::vector<std::string>& problems) {
  auto isSettled = [&]() {
    return cluster.leader() && FragmentOracle(cluster).unsettled().empty();
  };
  for (uint64_t ms = 0; ms < kFragmentsSettledMs && !isSettled(); ms += 1000) cluster.pass(1000);
  if (!cluster.leader()) return problems.push_back("no name server leads");
  FragmentOracle oracle(cluster);
  if (!isSettled()) problems.push_back(oracle.unsettled());
  for (const auto& [id, block] : oracle.blocks()) {
    for (const auto& one : block.fragments) {
      auto err = cluster.promptly<Errno>(10'000, cluster.store(one.store).store().verify(one.key));
      if (err != Errno::OK && err != Errno::NO_BLOCK)  // it may have been freed or moved since
        problems.push_back("a fragment of block " + std::to_string(id.value) + " is unsound");
    }
  }
}

std::set<uint64_t> blocksOfUnnamedFiles(SimCluster& cluster) {
  std::set<uint64_t> blocks;
  auto leader = cluster.leader();
  if (!leader) return blocks;
  auto store = cluster.member(*leader)->queries().store();
  for (auto use = store.from(meta::Table::BLOCK, meta::key(0)); use->valid(); use->next()) {
    InodeId ino(meta::keyNumber(use->key(), 1));
    bool isBeingFreed = store.anyInode(ino) == nullptr && store.trim(ino) != nullptr;
    bool isOnlyInHistory = store.anyInode(ino) != nullptr && store.inode(ino) == nullptr;
    if (isBeingFreed || isOnlyInHistory || store.isOrphan(ino))
      blocks.insert(meta::keyNumber(use->key(), 0));
  }
  return blocks;
}

bool isFreed(SimCluster& cluster, uint64_t block) {
  std::map<uint64_t, schema::Admin::Use> named;
  return cluster.done(60'000, askNamed(cluster, named)) &&
         (!named.contains(block) || named[block] == schema::Admin::Use::RECLAIM);
}

}  // namespace

std::vector<std::string> checkCluster(SimCluster& cluster, bool lostWritesExpected) {
  std::vector<std::string> problems;
  if (!cluster.done(60'000, askCheck(cluster, problems)))
    problems.push_back("the check does not end");
  for (uint32_t i = 0; i < cluster.stores(); ++i) {
    if (cluster.storeRuns(i) && !cluster.store(i).hasStore())
      return {cluster.storeName(i) + " is still starting"};
  }
  // R7: the stored bytes converge to the referenced ones.
  for (uint64_t ms = 0; ms < kTailsGoneMs && !unreferencedTails(cluster).empty(); ms += 1000)
    cluster.pass(1000);
  for (auto& tail : unreferencedTails(cluster)) problems.push_back(tail);
  checkFragments(cluster, problems);
  // H2: a chain may have moved just now.
  for (uint64_t ms = 0; ms < kStraysGoneMs && !strayBlocks(cluster).empty(); ms += 1000)
    cluster.pass(1000);
  for (auto& stray : strayBlocks(cluster)) problems.push_back(stray);
  auto ofUnnamed = blocksOfUnnamedFiles(cluster);
  std::map<uint64_t, schema::Admin::Use> named;
  if (!cluster.done(60'000, askNamed(cluster, named)))
    problems.push_back("namedBlocks does not end");
  auto v = KJ_REQUIRE_NONNULL(cluster.view(), "no view");
  auto storeOf = runningStores(cluster, v);
  std::set<uint64_t> lying;
  for (uint32_t i = 0; i < cluster.stores(); ++i) {
    if (!cluster.storeRuns(i)) continue;
    auto& blocks = unwatched(cluster.store(i).store());
    for (auto block : blocks.list(BlockId(), UINT32_MAX)) {
      if (!isFragmentKey(block)) lying.insert(block.value);
    }
    if (auto wrong = auditIndex(blocks); !wrong.empty())
      problems.push_back(cluster.storeName(i) + ": " + wrong);
  }
  for (auto& [block, use] : named) {
    if (use == schema::Admin::Use::ROW && lying.count(block) == 0) {
      problems.push_back("a row names a block that lies nowhere: " + std::to_string(block));
    }
  }
  for (auto value : lying) {
    BlockId block(value);
    auto use = named.find(value);
    // What is being deleted goes from one member after the other.
    bool kept = use != named.end() && use->second != schema::Admin::Use::RECLAIM;
    if (use == named.end()) {
      problems.push_back("nobody names block " + std::to_string(value));
    }
    auto* chain = v.chain(block.chain());
    if (chain == nullptr) {
      problems.push_back("block without a chain: " + std::to_string(value));
      continue;
    }
    std::string first;
    for (auto& member : chain->members) {
      auto& blocks = cluster.store(storeOf[member.node]).store();
      std::string copy = "absent";
      KJ_IF_MAYBE(b, blocks.find(block)) {
        copy = "epoch " + std::to_string(b->at.epoch) + " version " +
               std::to_string(b->at.version) + " length " + std::to_string(b->length) + " digest " +
               std::to_string(blocks.digest(block));
        if (b->doubtful) copy += " doubtful";
        if (kept) {
          auto sound = cluster.within<Errno>(10'000, blocks.verify(block));
          if (sound.orDefault(Errno::IO) != Errno::OK &&
              !(lostWritesExpected && lacksOnlyLostUnits(cluster, blocks, block, b->length)))
            copy += " unsound";
        }
      }
      // Verifying takes seconds, in which the unnamed files of an evicted session may be deleted, and history may expire.
      bool isSuspect = copy == "absent" || copy.ends_with("unsound");
      if (kept && isSuspect && ofUnnamed.contains(value)) kept = !isFreed(cluster, value);
      if (first.empty()) first = copy;
      if (copy != first && kept) {
        problems.emplace_back(
            kj::str("copies of block ", value, " differ: ", first, " / ", copy).cStr());
      } else if (kept && (copy == "absent" || copy.find("unsound") != std::string::npos)) {
        problems.push_back("block " + std::to_string(value) + ": " + copy);
      }
    }
  }
  return problems;
}

}  // namespace dfs
