#include "tools/fsck/lost_finder.h"

#include "common/cluster/versions.h"
#include "tools/fsck/cold_blocks.h"

#include <algorithm>

namespace dfs {
namespace {

using fsck::Loss;

constexpr int kLostChecksMax = 3;        // of rows whose chains keep changing
constexpr uint32_t kLostPausesMax = 10;  // in one command
constexpr uint64_t kLostPauseMs = 300;
constexpr size_t kSpareBlocksListed = 16;

uint64_t epochIn(const View& view, ChainId id) {
  auto* chain = view.chain(id);
  return chain == nullptr ? 0 : chain->epoch;
}

Loss::Holder holderOfUse(schema::Admin::BlockUse::Reader use) {
  if (use.getUser() == BlockUser::HISTORY) return Loss::HISTORY;
  return use.getNotLive() ? Loss::SNAPSHOT : Loss::LIVE;
}

std::vector<std::string> pathsFromWire(capnp::List<capnp::Data>::Reader list) {
  std::vector<std::string> paths;
  for (auto path : list) paths.emplace_back(path.asChars().begin(), path.size());
  return paths;
}

}  // namespace

void toWire(const BlockUse& row, schema::Admin::BlockUse::Builder b) {
  b.setBlock(row.block.value);
  b.setIno(row.ino.value);
  b.setIndex(row.index);
}

void LostFinder::scan(fsck::LossSet& into) {
  scanRange({}, BlockId(UINT64_MAX), into);
}

void LostFinder::scan(ChainId chain, fsck::LossSet& into) {
  scanRange({BlockId(chain, 0)}, BlockId(chain, BlockId(UINT64_MAX).sequence()), into);
}

void LostFinder::scanRange(BlockUse after, BlockId last, fsck::LossSet& into) {
  for (bool more = true; more;) {
    Losses rows;
    auto next = after;
    cluster_.acrossFailovers([&]() {
      auto request = cluster_.admin().blockUsesRequest();
      toWire(after, request.initAfter());
      auto answer = cluster_.ask(request.send());
      rows.clear();
      for (auto use : answer.getUses()) {
        next = {BlockId(use.getBlock()), InodeId(use.getIno()), use.getIndex(), use.getEnd()};
        if (next.block <= last && use.getUser() != BlockUser::NOBODY)
          rows.push_back({next, holderOfUse(use)});
      }
      more = answer.getUses().size() != 0 && next.block <= last;
      rows = check(kj::mv(rows));
    });
    after = next;
    for (auto& loss : rows) into.add(loss);
  }
}

std::vector<Loss> LostFinder::check(std::vector<Loss> rows) {
  if (picture_.view.version == 0) picture_.view = cluster_.viewWithStripes();
  std::ranges::sort(rows, {}, [](auto& one) { return one.row.block; });
  for (int checks = 1;;) {
    rows = compare(kj::mv(rows));
    if (rows.empty()) return rows;
    // A chain may have moved meanwhile, and its former stores have deleted their replicas.
    auto before = std::exchange(picture_.view, cluster_.viewWithStripes());
    bool hasMoved = false, isStarting = false;
    for (auto& loss : rows) {
      auto chain = loss.row.block.chain();
      isStarting |= isAboutToServe(chain);
      if (epochIn(before, chain) == epochIn(picture_.view, chain)) continue;
      loss.isCertain = false;
      hasMoved = true;
    }
    if (isStarting && pauses_ < kLostPausesMax) {
      ++pauses_;
      cluster_.pause(kLostPauseMs);
    } else if (!hasMoved || ++checks > kLostChecksMax) {
      break;
    }
  }
  for (auto& loss : rows) {
    if (!loss.isCertain) noteAwaited(loss.row.block.chain());
  }
  spareSetAside(rows);
  return rows;
}

void LostFinder::spareSetAside(Losses& losses) {
  std::set<BlockId> lost, kept;
  for (const auto& loss : losses) {
    if (loss.isCertain) lost.insert(loss.row.block);
  }
  const auto& view = picture_.view;
  if (lost.empty()) return;
  bool isUnknown = false;
  for (const auto& [id, node] : view.nodes) {
    if (node.setAside.count == 0 && isFinalized(view.format)) continue;
    askStore(id, [&](auto admin) { kept.merge(setAsideAt(admin, lost)); });
    if (node.setAside.count == 0 || (node.online && !picture_.silent.contains(id))) continue;
    isUnknown = true;  // only the store knows of which blocks its versions are
    noteAwaited(id);
  }
  for (auto& loss : losses) {
    loss.isSetAside = loss.isCertain && kept.contains(loss.row.block);
    loss.isCertain = loss.isCertain && !loss.isSetAside && !isUnknown;
  }
}

std::set<BlockId> LostFinder::setAsideAt(schema::StoreAdmin::Client admin,
                                         const std::set<BlockId>& blocks) {
  std::set<BlockId> found;
  for (auto next = blocks.begin(); next != blocks.end();) {
    auto request = admin.setAsideRequest();
    request.initAfter().setBlock(next->value);
    auto page = cluster_.ask(request.send());
    if (page.getVersions().size() == 0) break;
    for (auto version : page.getVersions()) {
      BlockId block(version.getBlock());
      if (!version.getIsRolledBack()) found.insert(block);
      next = blocks.upper_bound(block);
    }
  }
  return found;
}

LostFinder::Losses LostFinder::compare(Losses rows) {
  Losses unreadable;
  for (auto first = rows.begin(); first != rows.end();) {
    auto id = first->row.block.chain();
    auto end = std::find_if(first, rows.end(), [id](auto& r) { return r.row.block.chain() != id; });
    Losses left(std::exchange(first, end), end);
    picture_.stores.clear();
    picture_.undecodable.clear();
    if (auto* chain = picture_.view.chain(id)) {
      for (auto& member : chain->members) {
        auto* node = picture_.view.node(member.node);
        if (node != nullptr && !left.empty()) list(*node, left);
        std::erase_if(left, [this](auto& row) { return !fsck::lossOf(picture_, row); });
      }
      if (!left.empty()) confirmColdLosses(*chain, left);
    }
    for (auto& row : left) {
      if (auto loss = fsck::lossOf(picture_, row)) unreadable.push_back(*loss);
    }
  }
  return unreadable;
}

void LostFinder::confirmColdLosses(const ChainInfo& chain, const Losses& rows) {
  // What the head remembers may be from before a store came back, so it has to look again.
  for (auto id : fsck::possibleHolders(picture_.view, chain, {}))
    askStore(id, [this](auto admin) { cluster_.ask(admin.statusRequest().send()); });
  std::set<BlockId> suspects;
  for (auto& loss : rows) {
    auto manifest = fsck::copiesOf(picture_, loss.row.block, chain).manifest;
    if (!manifest) continue;
    auto absent = fsck::absentHolders(picture_, chain, manifest->code);
    for (auto id : absent) noteAwaited(id);
    if (absent.empty()) suspects.insert(loss.row.block);
  }
  auto* head = picture_.view.node(chain.head().orDefault(NodeId()));
  if (head == nullptr || suspects.empty()) return;
  askStore(head->id, [&](auto admin) {
    for (auto block : suspects) {
      auto request = admin.reconcileRequest();
      request.setBlock(block.value);
      if (cluster_.ask(request.send()).getErr() == Errno::CORRUPT)
        picture_.undecodable.insert(block);
    }
  });
  list(*head, rows);
  if (picture_.silent.contains(head->id)) picture_.undecodable.clear();
}

void LostFinder::askStore(NodeId id,
                          kj::FunctionParam<void(schema::StoreAdmin::Client)> questions) {
  auto* node = picture_.view.node(id);
  if (node == nullptr || !node->online || picture_.silent.contains(id)) return;
  auto failure = kj::runCatchingExceptions(
      [&]() { questions(cluster_.store(*node).adminRequest().send().getAdmin()); });
  if (failure != nullptr) picture_.silent.insert(id);
}

void LostFinder::list(const NodeInfo& node, const Losses& rows) {
  askStore(node.id, [&](schema::StoreAdmin::Client admin) {
    std::map<BlockId, fsck::Copy> copies;
    for (auto next = rows.begin(); next != rows.end();) {
      auto request = admin.blocksRequest();
      request.setAbove(next->row.block.value - 1);
      request.setBlocksMax(
          std::min<size_t>(rows.end() - next + kSpareBlocksListed, kInventoryBlocksMax));
      auto answer = cluster_.ask(request.send());
      auto asked = next;
      for (auto block : answer.getBlocks()) {
        for (; next != rows.end() && next->row.block.value <= block.getBlock(); ++next) {
          if (next->row.block.value != block.getBlock()) continue;
          copies[next->row.block] = {.bad = block.getBad(),
                                     .length = block.getLength(),
                                     .intact = block.getIntact(),
                                     .code = fromWire(block.getCode())};
        }
      }
      if (answer.getAtEnd()) break;
      KJ_REQUIRE(next != asked, "a store's list of blocks breaks off");
    }
    picture_.stores[node.id] = kj::mv(copies);
  });
}

bool LostFinder::isAboutToServe(ChainId id) const {
  // As just after `dfs node remove --force`.
  auto* chain = picture_.view.chain(id);
  if (chain == nullptr) return false;
  bool isRecovering =
      fsck::isRecoveringManifests(*chain) && fsck::absentHolders(picture_, *chain, {}).empty();
  return (chain->servingCount() == 0 || isRecovering) &&
         std::ranges::all_of(chain->members, [this](auto& member) {
           auto* node = picture_.view.node(member.node);
           return node != nullptr && node->online;
         });
}

void LostFinder::noteAwaited(ChainId id) {
  auto* chain = picture_.view.chain(id);
  if (chain == nullptr) return;
  for (auto& member : chain->members) {
    if (member.state != MemberState::SERVING || picture_.silent.contains(member.node))
      noteAwaited(member.node);
  }
  for (auto holder : fsck::absentHolders(picture_, *chain, {})) noteAwaited(holder);
  for (const auto& late : chain->latecomers) noteAwaited(late.node);
}

void LostFinder::noteAwaited(NodeId id) {
  auto* node = picture_.view.node(id);
  if (node == nullptr) return;
  bool sharesName = node->role.duty == Duty::SUPERSEDED;  // with the store on its new disk
  awaited_[sharesName ? std::to_string(id.value) : node->name] = node->name;
}

std::vector<LostFile> LostFinder::describe(const std::vector<Loss>& losses) {
  using Admin = schema::Admin;
  std::vector<capnp::RemotePromise<Admin::PathsResults>> ofFiles;
  std::vector<capnp::RemotePromise<Admin::BlockPathsResults>> ofRows;
  for (auto& loss : losses) {
    auto ofFile = cluster_.admin().pathsRequest();
    ofFile.setIno(loss.row.ino.value);
    ofFiles.push_back(ofFile.send());
    auto ofRow = cluster_.admin().blockPathsRequest();
    toWire(loss.row, ofRow.initUse());
    ofRow.setFromByte(loss.readable);
    ofRows.push_back(ofRow.send());
  }
  std::vector<LostFile> files;
  for (size_t i = 0; i < losses.size(); ++i) {
    auto names = pathsFromWire(cluster_.ask(kj::mv(ofFiles[i])).getPaths());
    auto& file = files.emplace_back(LostFile{losses[i]});
    file.snapshots = pathsFromWire(cluster_.ask(kj::mv(ofRows[i])).getPaths());
    if (names.empty()) continue;
    if (!file.snapshots.empty() && file.snapshots.front() == names.front()) {
      file.snapshots.erase(file.snapshots.begin());
      file.names = kj::mv(names);
    } else if (file.loss.holder == Loss::HISTORY) {
      file.deletedAs = names.front().substr(0, names.front().rfind(" (deleted, "));
    }
  }
  return files;
}

}  // namespace dfs
