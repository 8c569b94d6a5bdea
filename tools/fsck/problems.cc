#include "tools/fsck/problems.h"

#include "common/base/checksum.h"
#include "common/cluster/moment.h"
#include "tools/rescue/changed_files.h"

#include <algorithm>
#include <utility>

namespace dfs::fsck {
namespace {

std::string listed(const std::set<std::string>& words) {
  std::string all;
  for (auto& word : words) all += (all.empty() ? "" : ", ") + word;
  return all;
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
      auto severity = note ? Severity::NOTE : error ? Severity::ERROR : Severity::WARNING;
      problems[key] = {severity,        kj::mv(one), kj::mv(many), block,
                       named.ino.value, named.index, fromByte};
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
      problems["modified" + std::to_string(row.ino.value)] = {Severity::WARNING, kModifiedInPlace,
                                                              "", BlockId(), row.ino.value};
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
    problems["tails"] = {Severity::WARNING,
                         std::to_string(kept.size()) +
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
      problems[key] = {
          Severity::WARNING, "is on " + node->name + " but is unreferenced: it will be deleted",
          "are on " + node->name + " but are unreferenced: they will be deleted", block};
    }
  }
  if (kept.empty()) return kept;
  problems["kept"] = {Severity::WARNING,
                      std::to_string(kept.size()) +
                          " blocks are kept of files that were lost when the metadata was "
                          "restored from an older copy"};
  return kept;
}

}  // namespace

size_t Checked::count(Severity severity) const {
  return std::ranges::count_if(problems, [=](auto& p) { return p.second.severity == severity; });
}

std::set<BlockId> findProblems(const Picture& picture, Problems& problems) {
  compareNamed(picture, problems);
  findModified(picture, problems);
  auto kept = compareStores(picture, problems);
  kept.merge(findKeptTails(picture, problems));
  for (auto id : picture.silent) {
    auto node = picture.view.node(id);
    problems["silent" + std::to_string(id.value)] = {
        Severity::WARNING, node->name + " does not answer: its replicas are not checked"};
  }
  return kept;
}

}  // namespace dfs::fsck
