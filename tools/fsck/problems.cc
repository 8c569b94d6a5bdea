#include "tools/fsck/problems.h"

#include "common/base/checksum.h"
#include "common/cluster/moment.h"
#include "common/cluster/space_rule.h"
#include "tools/fsck/cold_blocks.h"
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

struct RowReporter {
  const UsedBlock& used;
  Problems& problems;
  bool isOfFragments = false;

  void operator()(const std::string& kind, bool error, std::string one, std::string many,
                  uint32_t fromByte = 0) const {
    // An error is told for each file that shares the block.
    auto& row = used.row;
    auto key =
        kind + std::to_string(row.block.value) + (error ? "/" + std::to_string(row.ino.value) : "");
    bool note = error && used.user == BlockUser::HISTORY && !kind.starts_with("differ");
    auto severity = note ? Severity::NOTE : error ? Severity::ERROR : Severity::WARNING;
    problems[key] = {severity,      kj::mv(one), kj::mv(many), row.block,
                     row.ino.value, row.index,   fromByte,     isOfFragments};
  }
};

void compareFragments(const Picture& picture, const ChainInfo& chain, const Copy& manifest,
                      const RowReporter& say) {
  auto& row = say.used.row;
  auto census = countFragments(picture, row.block, manifest);
  auto readable = readableWith(census.present, manifest);
  if (manifest.bad) readable = std::min(readable, manifest.intact);
  std::set<std::string> absent;
  for (auto id : absentHolders(picture, chain, manifest.code))
    absent.insert(picture.nameOf(id) + " does not answer");
  if (isRecoveringManifests(chain)) absent.insert("the chain is recovering its cold blocks");
  auto away = absent.empty() ? "" : " (" + listed(absent) + ")";
  // Stores are listed in turn, so a finding counts only if the manifest outlasts all rounds.
  auto id = std::to_string(manifest.digest) + " ";
  if (readable < row.end && absent.empty()) {
    std::string why = " lost: too few good fragments are left";
    say("undecodable" + id, true, "is" + why, "are" + why, readable);
  } else if (readable < row.end) {
    auto why = "cannot be read: too few good fragments are within reach" + away;
    say("unreachable" + id, false, why, why, readable);
  } else if (!census.badOn.empty()) {
    auto on = " a fragment that fails its checksums (" + listed(census.badOn) + ")";
    say("badFragment" + id, false, "has" + on, "have" + on);
  } else if (census.good.count() < manifest.code.width()) {
    auto of = " " + std::to_string(census.good.count()) + " of " +
              std::to_string(manifest.code.width()) + " fragments" + away;
    say("fewFragments" + id, false, "has" + of, "have" + of);
  }
}

void compareNamed(const Picture& picture, Problems& problems) {
  for (auto& used : picture.used) {
    if (used.user == BlockUser::NOBODY) continue;
    auto& named = used.row;
    auto block = named.block;
    RowReporter say{used, problems};
    auto chain = picture.view.chain(block.chain());
    if (chain == nullptr) {
      auto where = "on chain " + std::to_string(block.chain().value) + ", which does not exist";
      say("lost", true, "is " + where, "are " + where);
      continue;
    }
    auto copies = copiesOf(picture, block, *chain);
    if (copies.manifest)
      compareFragments(picture, *chain, *copies.manifest, {used, problems, true});
    auto away = listed(copies.away);
    bool cutOff = named.end <= copies.intact && copies.intact < kBlockBytes;  // what is lost
    if (std::min(copies.longest, copies.intact) < named.end && isRecoveringManifests(*chain)) {
      std::string why = "cannot be checked: the chain is recovering its cold blocks";
      say("away", false, why, why);
      continue;
    }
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
    auto code = copies.manifest ? copies.manifest->code : ErasureCode();
    if (copies.longest > needed && trimSavesSpace(code, copies.longest, needed, chain->replicas) &&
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

bool isFromBeforeLeap(const Picture& picture, BlockId block) {
  return leapOf(block.sequence(), kSequenceBits) < leapOf(picture.view.version, kVersionBits);
}

bool isReferenced(const Picture& picture, BlockId block) {
  auto named = picture.named.find(block);
  if (named == picture.named.end()) return false;
  // Whoever was given its number before the leap has ended with that.
  return named->second.use != schema::Admin::Use::HANDED_OUT || !isFromBeforeLeap(picture, block);
}

std::set<BlockId> findLeftoverFragments(const Picture& picture, Problems& problems) {
  // Returns the blocks whose fragments are kept (N6).
  std::set<BlockId> kept;
  for (auto& [block, fragment] : picture.fragments) {
    bool isNamed = isReferenced(picture, block);
    if (!isNamed && isFromBeforeLeap(picture, block)) {
      kept.insert(block);
      continue;
    }
    auto* chain = picture.view.chain(block.chain());
    if (chain == nullptr || isRecoveringManifests(*chain)) continue;
    auto copies = copiesOf(picture, block, *chain);
    if (copies.manifest && copies.manifest->digest == fragment.manifest) continue;
    if (copies.whole == 0 && isNamed) continue;  // they may be all that is left of it
    auto key =
        "leftover" + std::to_string(fragment.manifest) + "@" + std::to_string(fragment.node.value);
    auto on = " an unused fragment on " + picture.nameOf(fragment.node) +
              ", from an unfinished conversion or deletion";
    problems[key] = {Severity::WARNING, "has" + on, "have" + on, block};
    problems[key].isOfFragments = true;
  }
  return kept;
}

std::set<BlockId> compareStores(const Picture& picture, Problems& problems) {
  // Returns the blocks that are kept (N6).
  auto kept = findLeftoverFragments(picture, problems);
  for (auto& [id, blocks] : picture.stores) {
    auto node = picture.view.node(id);
    for (auto& [block, copy] : blocks) {
      if (isReferenced(picture, block)) continue;
      auto chain = picture.view.chain(block.chain());
      if (chain != nullptr && chain->stateOf(id) == nullptr)
        continue;  // it has moved on, and the store deletes what is left
      if (isFromBeforeLeap(picture, block)) {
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
