// Namespace, block lists and daemons against each other.
//
// The cluster goes on working meanwhile, so what looks wrong is looked at again: daemons are listed before the name server's
// list is read, suspects of both kinds are asked about once more at the end, and only what is still wrong then is told.

#include "common/base/checksum.h"
#include "common/cluster/moment.h"
#include "common/program/command_failure.h"
#include "common/text/name_text.h"
#include "tools/dfs/fsck_repair.h"
#include "tools/rescue/changed_files.h"
#include "tools/status/store_text.h"

#include <kj/debug.h>
#include <nlohmann/json.hpp>

#include <iostream>
#include <map>
#include <memory>
#include <set>

namespace dfs {
namespace {

using Json = nlohmann::json;

// fsck(8)
constexpr int kFsckOk = 0;
constexpr int kFsckCorrected = 1;
constexpr int kFsckErrorsLeft = 4;
constexpr int kFsckFailed = 8;
constexpr int kRounds = 3;
constexpr uint64_t kRoundPauseMs = 1500;

struct Copy {
  uint64_t epoch = 0;
  uint64_t version = 0;
  bool committed = false;
  uint64_t digest = 0;
  bool bad = false;  // does not match its sums
  uint32_t length = 0;
  uint32_t intact = 0;  // of a bad one: bytes before the first unit that cannot be repaired
  bool sameAs(const Copy& other) const {
    return epoch == other.epoch && version == other.version && committed == other.committed &&
           digest == other.digest;
  }
};

struct Output {
  bool json = false;
  bool verbose = false;
  bool repair = false, yes = false, discardKept = false;
};

struct Named {
  uint64_t ino;
  uint64_t index;
  schema::Admin::Use use;
  uint32_t end;
};

struct UsedBlock {
  BlockUse row;
  BlockUser user = BlockUser::FILE;
  uint64_t backupEpoch = 0;
  uint64_t overwriteEpoch = 0;
  bool isLive = true;
};

struct Picture {
  // One look at the whole cluster.
  View view;
  std::map<NodeId, std::map<BlockId, Copy>> stores;  // of those that answered
  std::map<BlockId, Named> named;
  std::vector<UsedBlock> used;
  std::set<NodeId> silent;
};

struct Problem {
  bool error;
  std::string
      one;  // "lacks a copy on store2", said of a block; without a block all there is to say
  std::string many = {};  // "lack a copy on store2": the cause, which others share
  BlockId block = {};
  uint64_t ino = 0;  // of the file that names it; 0: none
  uint64_t index = 0;
  bool note = false;  // a loss in history alone: neither error nor warning
  uint32_t fromByte = 0;  // of the block: what lies before it is not affected
};
using Problems = std::map<std::string, Problem>;  // by a stable key, so that rounds can be compared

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
      blocks[BlockId(above)] = {b.getEpoch(), b.getVersion(), b.getCommitted(), b.getDigest(),
                                b.getBad(),   b.getLength(),  b.getIntact()};
    }
    atEnd = answer.getAtEnd() || answer.getBlocks().size() == 0;
  }
  return blocks;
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
  picture.view = cluster.view();
  std::set<NodeId> members;
  for (auto& [id, chain] : picture.view.chains) {
    for (auto& m : chain.members) members.insert(m.node);
  }
  for (auto& entry : picture.view.nodes) {
    if (!entry.second.online && members.count(entry.first) == 0) continue;  // replaced, or drained
    auto failed = kj::runCatchingExceptions(
        [&]() { picture.stores[entry.first] = listStore(cluster, entry.second); });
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
  auto failure = kj::runCatchingExceptions([&]() { picture.used = listUses(cluster); });
  KJ_IF_MAYBE(e, failure) {
    if (errnoOf(*e) != Errno::NOT_SUP) kj::throwFatalException(kj::mv(*e));
    // An older name server tells one row for each block.
    for (auto& [block, one] : picture.named) {
      if (one.use == schema::Admin::Use::ROW)
        picture.used.push_back({{block, InodeId(one.ino), one.index, one.end}});
    }
  }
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
  // As Admin.blockPaths; empty if the name server is older.
  auto request = cluster.admin().blockPathsRequest();
  request.getUse().setBlock(row.block.value);
  request.getUse().setIno(row.ino.value);
  request.getUse().setIndex(row.index);
  request.setFromByte(fromByte);
  request.setWrittenIn(writtenIn);
  std::vector<std::string> paths;
  auto failure = kj::runCatchingExceptions([&]() {
    auto answer = cluster.ask(request.send());
    for (auto path : answer.getPaths()) paths.emplace_back(path.asChars().begin(), path.size());
    if (answer.getMore() != 0)
      paths.back() += " (and " + std::to_string(answer.getMore()) + " older snapshots)";
  });
  KJ_IF_MAYBE(e, failure) {
    if (errnoOf(*e) != Errno::NOT_SUP) kj::throwFatalException(kj::mv(*e));
  }
  return paths;
}

struct Copies {
  // Of one block, by what its chain's members hold.
  uint32_t whole = 0, bad = 0;
  std::set<std::string> badOn, lacking, away;  // stores; of those that are away with the reason
  bool differ = false;
  bool hope = false;  // one that is away may have a good one
  uint32_t longest = 0, intact = 0;  // bytes, of the best
  uint64_t epoch = 0;                // of the last write
  std::string versions;  // they move while it is being written
};

std::string listed(const std::set<std::string>& words) {
  std::string all;
  for (auto& word : words) all += (all.empty() ? "" : ", ") + word;
  return all;
}

Copies copiesOf(const Picture& picture, BlockId block, const ChainInfo& chain) {
  Copies copies;
  const Copy* first = nullptr;
  for (auto& m : chain.members) {
    auto node = picture.view.node(m.node);
    std::string name = node == nullptr ? "?" : node->name;
    auto store = picture.stores.find(m.node);
    if (store == picture.stores.end()) {
      copies.away.insert(name + " does not answer");
      copies.hope = true;
      continue;
    }
    auto copy = store->second.find(block);
    if (m.state != MemberState::SERVING) {
      copies.away.insert(name + " is " + memberStateText(m.state));
      copies.hope = copies.hope || (copy != store->second.end() && !copy->second.bad);
      continue;
    }
    if (copy == store->second.end()) {
      copies.lacking.insert(name);
      continue;
    }
    ++copies.whole;
    copies.longest = std::max(copies.longest, copy->second.length);
    copies.versions += std::to_string(copy->second.version) + " ";
    copies.bad += copy->second.bad;
    copies.epoch = std::max(copies.epoch, copy->second.epoch);
    copies.intact = std::max(copies.intact, copy->second.bad ? copy->second.intact : kBlockBytes);
    if (copy->second.bad) {
      copies.badOn.insert(name);
      continue;  // the marks of lost units change its digest
    }
    if (first == nullptr) first = &copy->second;
    copies.differ = copies.differ || !first->sameAs(copy->second);
  }
  return copies;
}

void compareNamed(const Picture& picture, Problems& problems) {
  for (auto& used : picture.used) {
    if (used.user == BlockUser::NOBODY) continue;
    auto& named = used.row;
    auto block = named.block;
    auto say = [&](const std::string& kind, bool error, std::string one, std::string many,
                   uint32_t fromByte = 0) {
      // An error is told for each file that shares the block.
      auto key =
          kind + std::to_string(block.value) + (error ? "/" + std::to_string(named.ino.value) : "");
      bool note = error && used.user == BlockUser::HISTORY && !kind.starts_with("differ");
      problems[key] = {error && !note,  kj::mv(one), kj::mv(many), block,
                       named.ino.value, named.index, note,         fromByte};
    };
    auto chain = picture.view.chain(block.chain());
    if (chain == nullptr) {
      auto where = "on chain " + std::to_string(block.chain().value) + ", which does not exist";
      say("lost", true, "is " + where, "are " + where);
      continue;
    }
    auto copies = copiesOf(picture, block, *chain);
    auto away = listed(copies.away);
    bool cutOff = named.end <= copies.intact && copies.intact < kBlockBytes;  // what is lost
    if (copies.whole == 0 && away.empty()) {
      say("lost", true, "is lost: no store has it", "are lost: no store has them");
    } else if (copies.whole == 0) {
      say("away", false, "cannot be checked: no store that has it is in service (" + away + ")",
          "cannot be checked: no store that has them is in service (" + away + ")");
    } else if (copies.intact < named.end && !copies.hope) {
      auto on = " matches its checksums (" + listed(copies.badOn) + ")";
      say("lost", true, "is lost: no replica of it" + on, "are lost: no replica of them" + on,
          copies.intact);
    } else if (copies.intact < named.end) {
      auto why = " be read: the only good replica may be on a store that is down (" + away + ")";
      say("away", false, "cannot" + why, "cannot" + why, copies.intact);
    } else if (copies.bad > 0 && !cutOff) {
      auto on = " a replica that fails its checksums and is being replaced (" +
                listed(copies.badOn) + ")";
      say("bad", false, "has" + on, "have" + on);
    } else if (!copies.lacking.empty()) {
      auto on = " a replica on " + listed(copies.lacking);
      say("lack", false, "lacks" + on, "lack" + on);
    } else if (copies.whole < chain->replicas) {
      auto of = " " + std::to_string(copies.whole) + " of " + std::to_string(chain->replicas) +
                " replicas" + (away.empty() ? "" : ": " + away);
      say("few", false, "has" + of, "have" + of);
    }
    if (copies.whole != 0 && copies.longest < named.end) {
      say("short" + copies.versions, true, "is shorter than the metadata says",
          "are shorter than the metadata says", copies.longest);
    }
    if (copies.differ)
      say("differ" + copies.versions, true, "has replicas that differ",
          "have replicas that differ");
  }
}

void findModified(const Picture& picture, Problems& problems) {
  // Between the backup that was loaded and its loading (H7).
  auto loadedAt = firstAfter(leapOf(picture.view.version, kVersionBits), kVersionBits);
  for (auto& [row, user, epochOfBackup, overwriteEpoch, isLive] : picture.used) {
    auto chain = picture.view.chain(row.block.chain());
    if (epochOfBackup == 0 || user != BlockUser::FILE || !isLive || chain == nullptr) continue;
    auto epoch = copiesOf(picture, row.block, *chain).epoch;
    if (epoch < loadedAt && writtenAfterBackup(row.block, epoch, epochOfBackup))
      problems["modified" + std::to_string(row.ino.value)] = {false, kModifiedInPlace, "",
                                                              BlockId(), row.ino.value};
  }
}

void findOverwritten(ClusterClient& cluster, const Picture& picture, Problems& problems) {
  // In snapshots that a restore of the metadata has brought back (F13).
  for (auto& used : picture.used) {
    auto chain = picture.view.chain(used.row.block.chain());
    if (used.overwriteEpoch == 0 || chain == nullptr) continue;
    auto epoch = copiesOf(picture, used.row.block, *chain).epoch;
    if (epoch < used.overwriteEpoch) continue;
    for (auto& path : pathsOfRow(cluster, used.row, 0, epoch))
      problems["overwritten" + path] = {true, path + ": " + kOverwrittenInSnapshot};
  }
}

std::set<BlockId> findKeptTails(const Picture& picture, Problems& problems) {
  // They may have been appended after the restored metadata was saved (R7).
  std::set<BlockId> kept;
  uint32_t end = 0;
  for (auto used = picture.used.begin(); used != picture.used.end(); ++used) {
    auto block = used->row.block;
    end = std::max(end, used->row.end);
    if (used + 1 != picture.used.end() && used[1].row.block == block) continue;
    auto needed = unitsTouched(0, std::exchange(end, 0)) * kUnitBytes;
    auto chain = picture.view.chain(block.chain());
    if (chain == nullptr) continue;
    auto copies = copiesOf(picture, block, *chain);
    if (copies.longest > needed &&
        mayHoldForgottenWrites(copies.epoch, used->backupEpoch, picture.view.version))
      kept.insert(block);
  }
  if (!kept.empty())
    problems["tails"] = {false, std::to_string(kept.size()) +
                                    " blocks keep data past the end that the restored metadata "
                                    "records; --repair --discard-kept frees it"};
  return kept;
}

std::set<BlockId> compareStores(const Picture& picture, Problems& problems) {
  // Returns the blocks that are kept (N6).
  auto leap = leapOf(picture.view.version, kVersionBits);
  std::set<BlockId> kept;
  for (auto& [id, blocks] : picture.stores) {
    auto node = picture.view.node(id);
    for (auto& [block, copy] : blocks) {
      bool beforeLeap = leapOf(block.sequence(), kSequenceBits) < leap;
      auto named = picture.named.find(block);
      // Whoever was given its number before the leap has ended with that.
      if (named != picture.named.end() &&
          !(beforeLeap && named->second.use == schema::Admin::Use::HANDED_OUT))
        continue;
      auto chain = picture.view.chain(block.chain());
      if (chain != nullptr && chain->stateOf(id) == nullptr)
        continue;  // it has moved on, and the store deletes what is left
      if (beforeLeap) {
        kept.insert(block);
        continue;
      }
      auto key = "dangling" + std::to_string(block.value) + "@" + std::to_string(id.value);
      // Of a store that was away when its writer ended; the name server looks for such blocks now and then.
      problems[key] = {false, "is on " + node->name + " but is unreferenced: it will be deleted",
                       "are on " + node->name + " but are unreferenced: they will be deleted",
                       block};
    }
  }
  if (kept.empty()) return kept;
  problems["kept"] = {false, std::to_string(kept.size()) +
                                 " blocks are kept of files that were lost when the metadata was "
                                 "restored from an older copy"};
  return kept;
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
          p.getSeverity() == schema::Admin::Severity::ERROR, p.getText().cStr()};
    }
    inodes += answer.getInodes();
    rows += answer.getRows();
    auto next = answer.getNext();
    cursor.assign(next.asChars().begin(), next.size());
  } while (!cursor.empty());
  return problems;
}

void keepRepeated(Problems& before, const Problems& now) {
  for (auto it = before.begin(); it != before.end();) {
    it = now.count(it->first) == 0 ? before.erase(it) : std::next(it);
  }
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

void print(ClusterClient& cluster, const Problems& problems, bool verbose) {
  // Thousands of blocks may have one cause, which a person needs to read once.
  std::map<std::pair<int, std::string>, std::vector<const Problem*>> causes;  // the gravest last
  for (auto& [key, p] : problems)
    causes[{p.note ? -1 : int(p.error), p.block == BlockId() ? p.one : p.many}].push_back(&p);
  for (auto& [cause, all] : causes) {
    std::string severity = all[0]->error  ? "error: "
                           : all[0]->note ? "note, history only: "
                                          : "warning: ";
    bool each = verbose || all.size() == 1 || all[0]->block == BlockId();
    if (!each) {
      std::cout << severity << all.size() << " blocks " << shown(cause.second)
                << (all[0]->ino == 0 ? "" : "; --verbose lists their files") << "\n";
    }
    for (auto p : all) {
      if (each) std::cout << severity << shown(textOf(cluster, *p)) << "\n";
    }
  }
}

struct Checked {
  Problems problems;
  Picture picture;
  std::set<BlockId> kept;
  uint64_t inodes = 0, rows = 0;

  size_t errors() const {
    return std::count_if(problems.begin(), problems.end(), [](auto& p) { return p.second.error; });
  }
};

int report(ClusterClient& cluster, const Checked& checked, const Output& output) {
  auto& [problems, picture, kept, inodes, rows] = checked;
  size_t errors = checked.errors();
  size_t warnings =
      std::count_if(problems.begin(), problems.end(), [](auto& p) { return !p.second.note; }) -
      errors;
  if (output.json) {
    Json all = {{"schema", 1},      {"inodes", inodes},     {"rows", rows},
                {"errors", errors}, {"warnings", warnings}, {"problems", Json::array()}};
    all["notes"] = Json::array();
    for (auto& [key, p] : problems) {
      auto text = textOf(cluster, p);
      if (p.note) {
        all["notes"].push_back(text);
      } else {
        all["problems"].push_back({{"severity", p.error ? "error" : "warning"}, {"text", text}});
      }
    }
    std::cout << dumped(all) << "\n";
  } else {
    print(cluster, problems, output.verbose);
    std::cout << inodes << " inodes, " << rows << " blocks referenced, " << picture.stores.size()
              << " stores: " << errors << " errors, " << warnings << " warnings\n";
  }
  return errors > 0 ? kFsckErrorsLeft : kFsckOk;
}

Checked check(ClusterClient& cluster) {
  auto settled = cluster.ask(cluster.admin().settleRequest().send());
  KJ_REQUIRE(settled.getErr() == Errno::OK,
             "clients could not publish what they have written; `dfs status` says why");
  Checked checked;
  auto& [problems, picture, kept, inodes, rows] = checked;
  for (int round = 0; round < kRounds; ++round) {
    picture = look(cluster);
    auto found = checkNames(cluster, inodes, rows);
    compareNamed(picture, found);
    findModified(picture, found);
    findOverwritten(cluster, picture, found);
    kept = compareStores(picture, found);
    kept.merge(findKeptTails(picture, found));
    for (auto id : picture.silent) {
      auto node = picture.view.node(id);
      found["silent" + std::to_string(id.value)] = {
          false, node->name + " does not answer: its replicas are not checked"};
    }
    if (round == 0) {
      problems = kj::mv(found);
    } else {
      keepRepeated(problems, found);
    }
    if (problems.empty()) break;
    if (round + 1 < kRounds)
      cluster.env()
          .clock.timer()
          .afterDelay(kRoundPauseMs * kj::MILLISECONDS)
          .wait(cluster.scope());
  }
  return checked;
}

void planCopies(const Picture& picture, BlockId block, Repairs& repairs) {
  // Every serving member gets the newest copy that matches its sums; of equally new ones that of the first in the chain.
  auto chain = picture.view.chain(block.chain());
  if (chain == nullptr) return;
  std::map<NodeId, const Copy*> good;
  NodeId best;
  auto age = [&](NodeId id) { return std::pair(good[id]->epoch, good[id]->version); };
  for (auto& m : chain->members) {
    auto store = picture.stores.find(m.node);
    if (m.state != MemberState::SERVING || store == picture.stores.end()) continue;
    auto copy = store->second.find(block);
    good[m.node] = copy == store->second.end() || copy->second.bad ? nullptr : &copy->second;
    if (good[m.node] != nullptr && (!best || age(m.node) > age(best))) best = m.node;
  }
  for (auto& [id, copy] : good) {
    if (best && (copy == nullptr || !copy->sameAs(*good[best]))) repairs.copies[{block, id}] = best;
  }
}

Repairs planRepairs(const Checked& checked, bool discardKept) {
  Repairs repairs;
  for (auto& [key, p] : checked.problems) {
    if (p.ino != 0) planCopies(checked.picture, p.block, repairs);
    if (p.ino == 0 && p.block != BlockId()) repairs.unnamed.insert(p.block);
  }
  if (discardKept) repairs.kept = checked.kept;
  return repairs;
}

int run(const Where& where, const Output& output) {
  ClusterClient cluster(where);
  auto& out = output.json ? std::cerr : std::cout;
  if (output.repair && output.yes)
    out << readAllCopies(cluster) << " replicas were found bad in the full read\n";
  auto checked = check(cluster);
  if (!output.repair) return report(cluster, checked, output);
  auto repairs = planRepairs(checked, output.discardKept);
  if (!output.yes) {
    auto code = report(cluster, checked, output);
    out << "plan: every replica is read, and bad ones are replaced; " << repairs.text() << "\n"
        << kPlanOnly;
    return code;
  }
  out << repairs.text() << "\n";
  repair(cluster, checked.picture.view, repairs);
  auto code = report(cluster, check(cluster), output);
  return code == kFsckOk && checked.errors() != 0 ? kFsckCorrected : code;
}

}  // namespace

void addFsck(Tool& tool) {
  auto output = std::make_shared<Output>();
  auto verb = addClusterOptions(
      tool, tool.app.add_subcommand("fsck", "Check metadata and stored blocks for consistency"),
      true);
  verb->add_flag("--json", output->json, "Print JSON");
  verb->add_flag("-v,--verbose", output->verbose,
                 "List each affected block and its file, not only totals");
  auto repairing = verb->add_flag(
      "--repair", output->repair,
      "Read every replica, rebuild bad and missing ones, delete unreferenced blocks");
  verb->add_flag("-y,--yes", output->yes, "Proceed; without this only the plan is shown")
      ->needs(repairing);
  verb->add_flag("--discard-kept", output->discardKept,
                 "Also delete the blocks kept since the metadata was restored")
      ->needs(repairing);
  verb->footer(
      "Read-only without --repair; the cluster stays online. A missing replica or an unreferenced "
      "block is a warning; lost or differing data is an error.\n"
      "Exit codes as for fsck(8): 0 no errors, 1 errors were corrected, 4 errors, 8 the check "
      "itself failed.\n"
      "Example:\n"
      "  dfs fsck /mnt/dfs");
  verb->callback([&tool, output]() {
    tool.action = [&tool, output]() {
      int code = kFsckFailed;
      KJ_IF_MAYBE(e, kj::runCatchingExceptions([&]() { code = run(tool.where, *output); })) {
        std::cerr << "dfs: " << sentenceOfFailure(*e) << "\n";
        return kFsckFailed;
      }
      return code;
    };
  });
}

}  // namespace dfs
