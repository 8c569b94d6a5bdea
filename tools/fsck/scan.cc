#include "tools/fsck/scan.h"

#include "tools/rescue/changed_files.h"
#include "tools/rescue/fragment_list.h"

#include <format>

namespace dfs::fsck {
namespace {

constexpr int kRounds = 3;
constexpr uint64_t kRoundPauseMs = 1500;

std::map<BlockId, Copy> listStore(ClusterClient& cluster, const NodeInfo& node) {
  std::map<BlockId, Copy> blocks;
  auto admin = cluster.store(node).adminRequest().send().getAdmin();
  uint64_t above = 0;
  for (bool atEnd = false; !atEnd;) {
    auto request = admin.blocksRequest();
    request.setAbove(above);
    request.setBlocksMax(kInventoryBlocksMax);
    auto answer = cluster.ask(request.send());
    for (auto b : answer.getBlocks()) {
      above = b.getBlock();
      blocks[BlockId(above)] = {b.getEpoch(),  b.getVersion(),       b.getCommitted(),
                                b.getDigest(), b.getBad(),           b.getLength(),
                                b.getIntact(), fromWire(b.getCode())};
    }
    atEnd = answer.getAtEnd();
    KJ_REQUIRE(atEnd || answer.getBlocks().size() != 0, "a store's list of blocks breaks off");
  }
  return blocks;
}

void addFragments(ClusterClient& cluster, const NodeInfo& node, Picture& picture) {
  auto add = [&](schema::FragmentState::Reader f) {
    KJ_REQUIRE(f.getPosition() < Positions().size(), "a store lists a malformed fragment");
    picture.fragments.emplace(BlockId(f.getBlock()),
                              Fragment{node.id, f.getManifest(), f.getPosition(), f.getBad()});
  };
  auto admin = cluster.store(node).adminRequest().send().getAdmin();
  listFragments(cluster.env(), admin, kAnswerMs, add).wait(cluster.scope());
}

std::vector<UsedBlock> listUses(ClusterClient& cluster) {
  std::vector<UsedBlock> used;
  for (;;) {
    auto request = cluster.admin().blockUsesRequest();
    if (!used.empty()) {
      request.getAfter().setBlock(used.back().row.block.value);
      request.getAfter().setIno(used.back().row.ino.value);
      request.getAfter().setIndex(used.back().row.index);
    }
    auto answer = cluster.ask(request.send());
    auto uses = answer.getUses();
    if (uses.size() == 0) return used;
    for (auto u : uses)
      used.push_back({{BlockId(u.getBlock()), InodeId(u.getIno()), u.getIndex(), u.getEnd()},
                      u.getUser(),
                      u.getBackupEpoch(),
                      u.getOverwriteEpoch(),
                      !u.getNotLive()});
  }
}

Picture look(ClusterClient& cluster) {
  Picture picture;
  picture.view = cluster.viewWithStripes();
  auto members = storesInUse(picture.view);
  for (auto& entry : picture.view.nodes) {
    if (!entry.second.online && members.count(entry.first) == 0) continue;  // replaced, or drained
    auto failed = kj::runCatchingExceptions([&]() {
      addFragments(cluster, entry.second, picture);
      picture.stores[entry.first] = listStore(cluster, entry.second);
    });
    if (failed != nullptr) picture.silent.insert(entry.first);
  }
  uint64_t above = 0;
  for (bool atEnd = false; !atEnd;) {
    auto request = cluster.admin().namedBlocksRequest();
    request.setAbove(above);
    request.setBlocksMax(kInventoryBlocksMax);
    auto answer = cluster.ask(request.send());
    for (auto b : answer.getBlocks()) {
      above = b.getBlock();
      Named named{b.getIno(), b.getIndex(), b.getUse(), b.getEnd()};
      // A row's word outweighs that of the range which the block was handed out from.
      auto [it, fresh] = picture.named.try_emplace(BlockId(above), named);
      if (!fresh && b.getUse() == schema::Admin::Use::ROW) it->second = named;
    }
    atEnd = answer.getAtEnd() || answer.getBlocks().size() == 0;
  }
  picture.used = listUses(cluster);
  return picture;
}

std::string pathOfInode(ClusterClient& cluster, uint64_t ino) {
  auto request = cluster.admin().pathsRequest();
  request.setIno(ino);
  auto answer = cluster.ask(request.send());
  if (answer.getErr() != Errno::OK || answer.getPaths().size() == 0)
    return "inode " + std::to_string(ino);
  auto path = answer.getPaths()[0];
  return std::string(path.asChars().begin(), path.size());
}

std::vector<std::string> pathsOfRow(ClusterClient& cluster, const BlockUse& row, uint32_t fromByte,
                                    uint64_t writtenIn = 0) {
  auto request = cluster.admin().blockPathsRequest();
  request.getUse().setBlock(row.block.value);
  request.getUse().setIno(row.ino.value);
  request.getUse().setIndex(row.index);
  request.setFromByte(fromByte);
  request.setWrittenIn(writtenIn);
  std::vector<std::string> paths;
  auto answer = cluster.ask(request.send());
  for (auto path : answer.getPaths()) paths.emplace_back(path.asChars().begin(), path.size());
  if (answer.getMore() != 0)
    paths.back() += std::format(" (and {} older snapshots)", answer.getMore());
  return paths;
}

void findOverwritten(ClusterClient& cluster, const Picture& picture, Problems& problems) {
  // In snapshots that a restore of the metadata has brought back (F13).
  for (auto& used : picture.used) {
    auto chain = picture.view.chain(used.row.block.chain());
    if (used.overwriteEpoch == 0 || chain == nullptr) continue;
    auto epoch = copiesOf(picture, used.row.block, *chain).epoch;
    if (epoch < used.overwriteEpoch) continue;
    for (auto& path : pathsOfRow(cluster, used.row, 0, epoch))
      problems["overwritten" + path] = {Severity::ERROR, path + ": " + kOverwrittenInSnapshot};
  }
}

Problems checkNames(ClusterClient& cluster, uint64_t& inodes, uint64_t& rows) {
  // The name server's store against itself, in pieces.
  Problems problems;
  std::string cursor;
  inodes = rows = 0;
  do {
    auto request = cluster.admin().checkRequest();
    request.setCursor(kj::StringPtr(cursor.c_str(), cursor.size()).asBytes());
    auto answer = cluster.ask(request.send());
    for (auto p : answer.getProblems()) {
      problems["names" + std::string(p.getText().cStr())] = {
          p.getSeverity() == schema::Admin::Severity::ERROR ? Severity::ERROR : Severity::WARNING,
          p.getText().cStr()};
    }
    inodes += answer.getInodes();
    rows += answer.getRows();
    auto next = answer.getNext();
    cursor.assign(next.asChars().begin(), next.size());
  } while (!cursor.empty());
  return problems;
}

Checked checkUnderOneLeader(ClusterClient& cluster) {
  auto settled = cluster.ask(cluster.admin().settleRequest().send());
  KJ_REQUIRE(settled.getErr() == Errno::OK,
             "clients could not publish what they have written; `dfs status` says why");
  Checked checked;
  auto& [problems, picture, kept, inodes, rows] = checked;
  for (int round = 0; round < kRounds; ++round) {
    picture = look(cluster);
    auto found = checkNames(cluster, inodes, rows);
    kept = findProblems(picture, found);
    findOverwritten(cluster, picture, found);
    if (round == 0) {
      problems = kj::mv(found);
    } else {
      std::erase_if(problems, [&found](auto& one) { return !found.contains(one.first); });
    }
    if (problems.empty()) break;
    if (round + 1 < kRounds) cluster.pause(kRoundPauseMs);
  }
  return checked;
}

}  // namespace

Checked check(ClusterClient& cluster) {
  Checked checked;
  cluster.acrossFailovers([&]() { checked = checkUnderOneLeader(cluster); });
  return checked;
}

std::string textOf(ClusterClient& cluster, const Problem& p) {
  if (p.block == BlockId()) return p.ino == 0 ? p.one : pathOfInode(cluster, p.ino) + ": " + p.one;
  auto text = "block " + std::to_string(p.block.value);
  if (p.ino != 0) {
    auto paths = pathsOfRow(cluster, {p.block, InodeId(p.ino), p.index}, p.fromByte);
    auto places = paths.empty() ? pathOfInode(cluster, p.ino) : kj::strArray(paths, ", ").cStr();
    text += " of " + places + " (piece " + std::to_string(p.index) + ")";
  }
  return text + " " + p.one;
}

}  // namespace dfs::fsck
