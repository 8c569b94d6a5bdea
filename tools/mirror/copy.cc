#include "tools/mirror/copy.h"

#include "common/posix/file_time.h"
#include "common/posix/touched.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/size_text.h"
#include "fuse-client/paths/directory_reader.h"
#include "tools/mirror/retention.h"
#include "tools/mirror/step_applier.h"
#include "tools/mirror/step_sender.h"
#include "tools/mirror/tree_walk.h"

#include <cstring>

namespace dfs {

// --- the record ---

void MirrorCopy::check(Errno err) {
  if (err != Errno::OK) failInMirror(directory_.label(), err);
}

Task<void> MirrorCopy::load() {
  auto records = co_await directory_.records();
  if (!records.mirror) check(Errno::ACCESS);
  record_ = *records.mirror;
  loadedAt_ = records.now;
  loadedMs_ = directory_.env().clock.bootMs();
  // Or it would pass for fresh once the clock gets there.
  if (!record_.knowsDataTime(records.now)) record_.dataTime = Time();
}

Time MirrorCopy::now() {
  return timeOfNanos(nanosOf(loadedAt_) +
                     (directory_.env().clock.bootMs() - loadedMs_) * 1'000'000);
}

Task<Offsite::Evicted> MirrorCopy::add(MirrorInfo settings) {
  co_await directory_.records();
  settings.directory = directory_.inode()->ino;
  settings.id = directory_.env().random.next();
  auto evicted = co_await directory_.vfs().offsite().addMirror(settings, directory_.user());
  auto err = evicted.err();
  auto& label = directory_.label();
  if (err == Errno::PERM)
    failCommand(kExitUsage,
                label + ": the cluster's root cannot be a mirror; use a directory in it");
  if (err == Errno::EXIST)
    failCommand(kExitUsage, label + " lies in a mirror, or contains one; see `dfs mirror status`");
  if (err == Errno::OVERFLOW) failCommand(kExitFailed, "the cluster has too many mirrors");
  if (err == Errno::BUSY) {
    failCommand(kExitTimeout, label +
                                  ": a client did not save its writes there in time; see `dfs "
                                  "status`, and try again");
  }
  check(err);
  co_await load();
  co_return kj::mv(*evicted);
}

Task<bool> MirrorCopy::claim(bool force) {
  auto err = co_await directory_.vfs().offsite().claimMirror(directory_.inode()->ino, force,
                                                             directory_.user());
  if (err == Errno::BUSY) co_return false;
  if (err == Errno::NO_ENT) failCommand(kExitNotFound, directory_.label() + " is not a mirror");
  check(err);
  co_await load();
  co_return true;
}

Task<void> MirrorCopy::save() {
  auto err = co_await directory_.vfs().offsite().putMirror(record_, directory_.user());
  check(err);
}

Task<void> MirrorCopy::unseal() {
  auto err = co_await directory_.vfs().offsite().removeMirror(record_.directory, directory_.user());
  check(err);
}

// --- snapshots ---

Task<std::optional<SnapshotInfo>> MirrorCopy::lastCopy() {
  auto all = co_await directory_.snapshots();
  auto found = std::ranges::find(all, record_.snapshot, &SnapshotInfo::id);
  co_return found == all.end() ? std::nullopt : std::optional(*found);
}

Task<MirrorGaps> MirrorCopy::gapsInLastCopy() {
  auto last = co_await lastCopy();
  if (!last) co_return MirrorGaps();
  auto top = co_await directory_.enter(*last);
  co_return co_await findGaps(directory_, top, isPartialName(last->name));
}

Task<MirrorCopy::Offer> MirrorCopy::offer() {
  auto all = co_await directory_.snapshots();
  auto isLast = [this](auto& one) { return one.id == record_.snapshot; };
  std::stable_partition(all.begin(), all.end(), isLast);
  Offer offer;
  for (auto& one : all) {
    if (!isSharedName(one.name)) continue;
    offer.snapshots.push_back(one.identity);
    if (directory_.isSound(all, one.identity)) offer.bases.push_back(one.identity);
  }
  co_return kj::mv(offer);
}

Task<void> MirrorCopy::applyRetention() {
  auto all = co_await directory_.snapshots();
  auto last = std::ranges::find(all, record_.snapshot, &SnapshotInfo::id);
  bool hasCopy = last != all.end() && isCopyName(last->name);
  std::vector<SnapshotInfo> copies;
  if (hasCopy) copies.push_back(*last);
  for (auto& one : all) {
    if (one.id == record_.snapshot) continue;
    bool isSuperseded = hasCopy && one.identity == last->identity;
    // A base with a copy beside it was held for a change of direction, which is over.
    auto isItsCopy = [&one](auto& other) {
      return other.identity == one.identity && isCopyName(other.name);
    };
    auto mirror = mirrorOfBaseName(one.name);
    if (mirror && hasCopy && std::ranges::any_of(all, isItsCopy))
      co_await directory_.removeBases(all, *mirror);
    bool isCopy = isCopyName(one.name);
    if (isCopy && !isSuperseded) {
      copies.push_back(one);
    } else if ((isCopy || one.name.starts_with(kProbeName)) && !one.onHold) {
      co_await directory_.remove(one);
    }
  }
  if (!hasCopy) co_return;  // those of an earlier mirror go only for a new one
  auto reachSec = isScheduled_ ? int64_t(record_.everySec) * (record_.keep - 1) : 0;
  auto complete = std::ranges::find_if_not(copies, isPartialName, &SnapshotInfo::name);
  auto newestComplete = complete == copies.end() ? 0 : complete->id;
  auto surplus = surplusCopies(kj::mv(copies), record_.keep, reachSec);
  for (auto& one : surplus) {
    if (!one.onHold && one.id != newestComplete) co_await directory_.remove(one);
  }
}

// --- updates ---

std::optional<std::pair<MirrorUpdate, bool>> MirrorCopy::checkpoint() {
  if (record_.checkpoint.empty()) return std::nullopt;
  auto words = kj::heapArray<capnp::word>(record_.checkpoint.size() / sizeof(capnp::word));
  memcpy(words.asBytes().begin(), record_.checkpoint.data(), words.asBytes().size());
  kj::ArrayPtr<const capnp::word> segment = words;
  capnp::SegmentArrayMessageReader reader(kj::arrayPtr(&segment, 1));
  auto saved = reader.getRoot<schema::MirrorCheckpoint>();
  MirrorUpdate update{saved.getBase(), saved.getIdentity(), fromWire(saved.getDataTime()),
                      fromWire(saved.getPosition())};
  // After a restore of the metadata, the data of its steps may be gone.
  bool canResume = saved.getGeneration() == directory_.vfs().past().generation() &&
                   saved.getLayout() == kParkingLayout;
  return std::pair(update, canResume);
}

std::optional<MirrorUpdate> MirrorCopy::interruptedUpdate() {
  auto saved = checkpoint();
  if (!saved || !saved->second) return std::nullopt;
  return saved->first;
}

Task<void> MirrorCopy::dropCheckpoint() {
  auto saved = checkpoint();
  if (!saved) co_return;
  // A copy that was taken but never recorded would pass for what this tree descends from.
  auto all = co_await directory_.snapshots();
  auto unrecorded = withIdentity(all, saved->first.identity);
  if (unrecorded) co_await directory_.remove(*unrecorded);
  record_.checkpoint.clear();
  co_await save();
}

Task<void> MirrorCopy::saveCheckpoint(MirrorUpdate update) {
  capnp::MallocMessageBuilder message;
  auto saved = message.initRoot<schema::MirrorCheckpoint>();
  saved.setBase(update.base);
  saved.setIdentity(update.identity);
  toWire(update.dataTime, saved.initDataTime());
  toWire(update.position, saved.initPosition());
  saved.setGeneration(directory_.vfs().past().generation());
  saved.setLayout(update.isResumable ? kParkingLayout : kNotResumable);
  auto words = capnp::canonicalize(saved.asReader());
  record_.checkpoint = textOf(words.asBytes());
  return save();
}

Task<void> MirrorCopy::beginUpdate() {
  if (!std::exchange(record_.updating, true)) co_await save();
}

Task<void> MirrorCopy::commit(MirrorUpdate update, const MirrorGaps& gaps) {
  // If this dies before the record is saved, the next round repeats the update, or finds the
  // snapshot through the checkpoint.
  if (record_.updating && record_.checkpoint.empty()) co_await saveCheckpoint(update);
  bool isPartial = std::ranges::any_of(gaps, isMarked, &MirrorGap::kind);
  auto copy = co_await directory_.take(copyName(update.dataTime, isPartial), update.identity);
  record_.dataTime = update.dataTime;
  record_.error.clear();
  if (!gaps.empty()) {
    record_.error = "the last copy lacks the source's data of " +
                    counted(gaps.size(), "file", "files") + "; `dfs mirror sync` lists them";
  }
  co_await completeAs(copy);
}

Task<void> MirrorCopy::completeAs(SnapshotInfo copy) {
  record_.snapshot = copy.id;
  record_.updating = false;
  record_.checkpoint.clear();
  co_await save();
  co_await applyRetention();
}

Task<bool> MirrorCopy::recover() {
  co_await applyRetention();
  if (interruptedUpdate()) co_return true;
  co_return co_await rollBack();
}

Task<bool> MirrorCopy::rollBack() {
  if (!record_.updating) co_return true;
  co_await dropCheckpoint();
  auto last = co_await lastCopy();
  if (!last) {
    StepApplier applier(directory_, std::nullopt, 0);
    co_await applier.clear();
    co_await applier.sync();
    co_await completeAs(SnapshotInfo());
    co_return true;
  }
  bool hasNewInodes = co_await revertTo(*last);
  if (!lostFiles_.empty()) co_return false;
  bool isOfFormerSource = mirrorOfBaseName(last->name).has_value();
  // The next update finds inodes through the last copy, so that must have the new ones.
  std::vector alone{*last};
  if ((hasNewInodes || isOfFormerSource) && directory_.isSound(alone, last->identity)) {
    std::string name = isSharedName(last->name)
                           ? copyName(record_.dataTime, isPartialName(last->name))
                           : kProbeName;
    last = co_await directory_.take(name, last->identity);
  }
  co_await completeAs(*last);
  co_return true;
}

Task<bool> MirrorCopy::revertTo(SnapshotInfo copy) {
  // An update like any other, from the tree as it is. So it can be interrupted like any other.
  auto probe = co_await directory_.take(kProbeName);
  auto base = co_await directory_.enter(probe);
  StepApplier applier(directory_, base, probe.identity, copy.id);
  auto apply = [&applier](schema::MirrorMessage::Reader message) -> kj::Promise<void> {
    if (!message.isStep()) return kj::READY_NOW;
    return applier.apply(message.getStep());
  };
  StepSender sender(directory_, directory_.scope(probe.id, copy.id), {.clones = true}, apply);
  co_await sender.run();
  co_await applier.finish();
  lostFiles_ = applier.lostFiles();
  co_return applier.hasCreatedInodes();
}

// --- changing direction ---

Task<bool> MirrorCopy::isEmpty(HeldInode top) {
  auto result = co_await isEmptyDirectory(directory_.tree(), kj::mv(top));
  check(result.err());
  co_return *result;
}

Task<bool> MirrorCopy::hasDiverged(uint64_t identity, bool isBase, MirrorObserver& observer) {
  auto all = co_await directory_.snapshots();
  auto common = withIdentity(all, identity);
  if (identity != 0 && !common) failMalformed("it names a snapshot that was not offered");
  auto tell = [&observer](const PathChange& change) { return observer.diverged(change); };
  auto last = std::ranges::find(all, record_.snapshot, &SnapshotInfo::id);
  if (last != all.end()) {
    auto keepsLast = [last](auto& one) {
      return one.identity == last->identity && one.onHold && isDivergedName(one.name);
    };
    if (last->identity == identity || std::ranges::any_of(all, keepsLast)) co_return false;
    if (common) co_return co_await directory_.differ(*common, *last, tell);
    auto top = co_await directory_.enter(*last);
    bool hasNothing = co_await isEmpty(top);
    co_return !hasNothing;
  }
  if (record_.updating) co_return false;  // a part of its first copy
  if (!record_.demoted || !common) {
    bool hasNothing = co_await isEmpty(directory_.inode());
    co_return !hasNothing;
  }
  auto probe = co_await directory_.take(kProbeName);
  if (isBase) co_await refuseOutsideLinks(probe.id);
  bool differs = co_await directory_.differ(*common, probe, tell);
  co_await directory_.remove(probe);
  co_return differs;
}

Task<bool> MirrorCopy::hasSetAsideSince(uint64_t identity) {
  auto all = co_await directory_.snapshots();
  auto id = withIdentity(all, identity).value_or(SnapshotInfo()).id;
  auto isLater = [id](auto& one) { return one.id > id && isDivergedName(one.name); };
  co_return std::ranges::any_of(all, isLater);
}

Task<void> MirrorCopy::refuseOutsideLinks(uint64_t snapshot) {
  // An update would change such a file outside the mirror too.
  struct Incomplete {
    uint32_t namesLeft;
    DiffName name;
  };
  std::map<InodeId, Incomplete> files;
  DiffReader reader(directory_.vfs(), directory_.scope(0, snapshot), DiffReader::Walks::TO);
  for (;;) {
    auto next = co_await reader.next();
    check(next.err());
    if (!*next) break;
    auto& name = *(*next)->to;
    if (name.attr.kind == schema::Kind::DIRECTORY || name.attr.nlink == 1) continue;
    auto file = files.try_emplace(name.attr.ino, Incomplete{name.attr.nlink, name}).first;
    if (--file->second.namesLeft == 0) files.erase(file);
  }
  if (files.empty()) co_return;
  auto path = co_await reader.pathOf(DiffSide::TO, files.begin()->second.name);
  check(path.err());
  failCommand(kExitUnsafe, directory_.label() + "/" + *path +
                               " has a hard link outside the mirror; replace that by a copy (`find "
                               "-samefile` shows it), and try again. Such files: " +
                               std::to_string(files.size()));
}

Task<void> MirrorCopy::keepDiverged(MirrorObserver& observer) {
  bool isComplete = co_await rollBack();
  auto kept = co_await lastCopy();
  if (isComplete) {
    kept = co_await directory_.takeHeld(divergedName(now()));
  } else {
    co_await directory_.putOnHold(kept.value());
  }
  observer.keptDiverged(*kept);
  record_.snapshot = kept->id;  // until there is a copy, a promotion returns to this
}

Task<bool> MirrorCopy::follow(uint64_t identity, bool isBase) {
  co_await dropCheckpoint();
  auto all = co_await directory_.snapshots();
  auto common = withIdentity(all, identity);
  if (isBase && !common) failCommand(kExitFailed, directory_.label() + ": its base was removed");
  auto last = std::ranges::find(all, record_.snapshot, &SnapshotInfo::id);
  bool wasDemoted = std::exchange(record_.demoted, false);
  bool isThere = last != all.end() && last->identity == identity;
  if (common && !isThere && (isBase || (wasDemoted && last == all.end()))) {
    record_.snapshot = common->id;
    record_.dataTime = common->created;
    record_.updating = isBase;
  }
  if (!isThere) co_await save();
  if (!isBase) co_return true;
  co_return co_await rollBack();
}

Task<void> MirrorCopy::releaseFormerBase(uint64_t common) {
  auto all = co_await directory_.snapshots();
  for (auto& one : all) {
    auto mirror = mirrorOfBaseName(one.name);
    if (mirror && one.identity == common) co_await directory_.removeBases(all, *mirror);
  }
}

// --- the end of a mirror ---

Task<void> MirrorCopy::removeMarks() {
  auto last = co_await lastCopy();
  auto gaps = co_await findGaps(directory_, directory_.inode(), last && isPartialName(last->name));
  auto& vfs = directory_.vfs();
  for (auto& gap : gaps) {
    gapsLeft_.push_back(gap);
    if (!isMarked(gap.kind)) continue;
    co_await beginUpdate();  // if this is interrupted, a rollback brings the marks back
    auto removing = gap.kind == GapKind::MISSING
                        ? vfs.unlink(gap.spot.directory->ino, gap.spot.name, Caller())
                        : vfs.removexattr((*gap.spot.inode)->ino, kGapMarkName, Caller());
    auto err = co_await kj::mv(removing);
    if (err != Errno::NO_DATA) check(err);  // under another of its names
  }
  if (gaps.empty()) co_return;
  auto err = co_await vfs.fsync(vfs.root(), false);
  check(err);
}

Task<bool> MirrorCopy::salvage() {
  bool isComplete = co_await rollBack();
  co_await applyRetention();
  if (isComplete) {
    co_await removeMarks();
    co_return true;
  }
  // What is left of them would be read as their contents.
  auto visit = [this](const Spot& spot, const std::string& path) -> kj::Promise<Errno> {
    if (!lostFiles_.contains((*spot.inode)->ino)) return Errno::OK;
    gapsLeft_.push_back({spot, path, GapKind::LOST});
    return directory_.vfs().unlink(spot.directory->ino, spot.name, Caller());
  };
  auto err = co_await visitAllBelow(directory_.tree(), directory_.inode(), visit);
  if (err == Errno::OK) err = co_await directory_.vfs().fsync(directory_.vfs().root(), false);
  check(err);
  co_await removeMarks();
  co_return false;
}

Task<std::optional<SnapshotInfo>> MirrorCopy::promote() {
  bool isComplete = co_await salvage();
  auto all = co_await directory_.snapshots();
  auto last = std::ranges::find(all, record_.snapshot, &SnapshotInfo::id);
  std::optional<SnapshotInfo> wayBack;
  if (isComplete && last != all.end() && isCopyName(last->name) && !isPartialName(last->name) &&
      directory_.isSound(all, last->identity)) {
    auto name = baseSnapshotName(record_.id, now(), settingsOf(record_));
    wayBack = co_await directory_.takeHeld(name, last->identity);
  }
  co_await unseal();
  co_return wayBack;
}

Task<void> MirrorCopy::dissolve() {
  co_await salvage();
  co_await unseal();
}

}  // namespace dfs
