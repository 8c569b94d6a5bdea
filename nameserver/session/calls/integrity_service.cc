#include "nameserver/session/calls/integrity_service.h"

#include "nameserver/meta/block_references.h"
#include "nameserver/meta/snapshots/snapshot_tree.h"

#include <algorithm>

namespace dfs {

static_assert(kRowsPerTrim <= kInventoryBlocksMax);

IntegrityService::Rows IntegrityService::rowsOf(const RowRange& range) {
  auto store = queries_.store();
  if (meta::SnapshotTree tree(store, range.snapshot); tree.contains(range.file)) {
    auto file = tree.inode(range.file);
    return file ? tree.rows(*file, range.first, range.count, kRowsPerTrim) : Rows();
  }
  return meta::rowsIn(store, range.file, range.first, range.first + range.count, kRowsPerTrim);
}

bool IntegrityService::suspects(ChainId chain) {
  auto* info = cluster_.view().chain(chain);
  return info != nullptr && (audit_.suspects(*info) || !codesOutOfReach(*info).empty());
}

bool IntegrityService::isOffline(NodeId id) {
  auto* node = cluster_.view().node(id);
  return node != nullptr && !node->online;
}

std::set<ErasureCode> IntegrityService::codesOutOfReach(const ChainInfo& chain) {
  std::set<ErasureCode> codes;
  for (auto& stripe : chain.stripes) {
    std::set<uint8_t> listed, down;
    for (auto& member : stripe.members) {
      listed.insert(member.position);
      if (isOffline(member.node)) down.insert(member.position);
    }
    if (!down.empty() && listed.size() - down.size() < stripe.code.data) codes.insert(stripe.code);
  }
  return codes;
}

Task<Outcome<IntegrityService::Rows>> IntegrityService::rowsOutOfReach(ChainReplica head,
                                                                       Rows rows) {
  auto* chain = cluster_.view().chain(rows.front().row.block.chain());
  auto codes = chain == nullptr ? std::set<ErasureCode>() : codesOutOfReach(*chain);
  Rows found;
  if (codes.empty()) co_return found;
  std::vector<BlockId> blocks;
  for (auto& one : rows) blocks.push_back(one.row.block);
  auto extents = co_await askExtents(env_, cluster_, head, kj::mv(blocks));
  if (!extents.ok()) co_return extents.err();
  for (size_t i = 0; i < rows.size(); ++i) {
    if (codes.contains((*extents)[i].code)) found.push_back(rows[i]);
  }
  co_return found;
}

bool IntegrityService::hasStoreDown(const ChainInfo& chain) {
  auto isDown = [this](auto& member) { return isOffline(member.node); };
  auto lacksMember = [&isDown](auto& stripe) {
    return std::ranges::any_of(stripe.members, isDown);
  };
  return std::ranges::any_of(chain.members, isDown) ||
         std::ranges::any_of(chain.stripes, lacksMember);
}

Task<IntegrityService::ChainFindings> IntegrityService::askChain(ChainId id, Rows rows) {
  auto replicas = servingReplicas(cluster_.view(), id);
  bool allAnswered = !replicas.empty();
  if (allAnswered) {
    // The head reports only fragments that are lost, not those on stores that are down.
    auto cold = co_await rowsOutOfReach(replicas.front(), rows);
    if (!cold.ok()) co_return ChainFindings{kj::mv(rows), std::nullopt};
    if (!cold->empty()) co_return ChainFindings{kj::mv(*cold), Rpc::Integrity::UNAVAILABLE};
  }
  for (auto replica : replicas) {
    std::vector<BlockId> blocks;
    for (auto& one : rows) blocks.push_back(one.row.block);
    auto intact = co_await askIntactBytes(env_, cluster_, replica.node, kj::mv(blocks));
    allAnswered = allAnswered && intact.ok();
    Rows left;
    for (size_t i = 0; i < rows.size(); ++i) {
      if (!intact.ok() || (*intact)[i] < rows[i].row.end) left.push_back(rows[i]);
    }
    rows = kj::mv(left);
    if (rows.empty()) break;
  }
  ChainFindings found{kj::mv(rows), Rpc::Integrity::LOST};
  auto* chain = cluster_.view().chain(id);
  if (chain == nullptr) co_return found;
  if (hasStoreDown(*chain) || !chain->latecomers.empty()) {
    found.verdict = Rpc::Integrity::UNAVAILABLE;
  } else if (!allAnswered || chain->epoch != replicas.front().epoch) {
    found.verdict.reset();
  }
  co_return found;
}

Task<std::optional<schema::Session::Integrity>> IntegrityService::check(RowRange range, Rows rows,
                                                                        bool suspectedOnly) {
  std::map<ChainId, Rows> byChain;
  for (auto& one : rows) {
    auto chain = one.row.block.chain();
    if (!suspectedOnly || suspects(chain)) byChain[chain].push_back(one);
  }
  if (byChain.empty()) co_return Rpc::Integrity::WHOLE;
  kj::Vector<kj::Promise<ChainFindings>> calls;
  for (auto& [chain, ofChain] : byChain) calls.add(askChain(chain, kj::mv(ofChain)));
  auto answers = co_await kj::joinPromises(calls.releaseAsArray());
  // A block that was cut or deleted meanwhile is no longer what the file needs.
  std::set<std::pair<BlockId, uint32_t>> needed;
  for (auto& one : rowsOf(range)) needed.emplace(one.row.block, one.row.end);
  auto isNeeded = [&needed](auto& one) { return needed.contains({one.row.block, one.row.end}); };
  std::optional worst = Rpc::Integrity::WHOLE;
  for (auto& found : answers) {
    if (std::ranges::none_of(found.unreadable, isNeeded)) continue;
    if (found.verdict == Rpc::Integrity::LOST) co_return found.verdict;
    if (worst != Rpc::Integrity::UNAVAILABLE) worst = found.verdict;
  }
  co_return worst;
}

Task<Errno> IntegrityService::serve(TreeClient, Rpc::CheckFileParams::Reader params,
                                    Rpc::CheckFileResults::Builder results) {
  constexpr uint64_t kIndexesMax = UINT64_MAX / 2;
  RowRange range{InodeId(params.getIno()), params.getSnapshot(),
                 std::min(params.getFirst(), kIndexesMax), kIndexesMax};
  auto rows = rowsOf(range);
  if (rows.size() == kRowsPerTrim) results.setNext(rows.back().index + 1);
  auto integrity = co_await check(range, kj::mv(rows), params.getSuspectedOnly());
  if (!integrity) kj::throwFatalException(KJ_EXCEPTION(OVERLOADED, "a chain is not in service"));
  results.setIntegrity(*integrity);
  co_return Errno::OK;
}

Task<Errno> IntegrityService::serve(TreeClient, Rpc::SuspectsLossParams::Reader,
                                    Rpc::SuspectsLossResults::Builder results) {
  auto isSuspect = [this](auto& chain) { return suspects(chain.first); };
  results.setSuspectsLoss(std::ranges::any_of(cluster_.view().chains, isSuspect));
  co_return Errno::OK;
}

Task<Errno> IntegrityService::checkClone(schema::Command::Reader command) {
  if (queries_.isAnswered(fromWire(command.getRequest()))) co_return Errno::OK;
  auto clone = command.getDo().getClone();
  RowRange range{InodeId(clone.getFrom()), clone.getSnapshot(), clone.getFromFirst(),
                 clone.getCount()};
  auto rows = rowsOf(range);
  if (range.snapshot != 0 || queries_.store().inode(range.file) == nullptr) {
    bool isOverwritten = co_await restored_.hasLost(range.snapshot, rows);
    if (isOverwritten) co_return Errno::IO;
  }
  auto integrity = co_await check(range, kj::mv(rows), /*suspectedOnly=*/true);
  co_return integrity == Rpc::Integrity::LOST ? Errno::IO : Errno::OK;
}

}  // namespace dfs
