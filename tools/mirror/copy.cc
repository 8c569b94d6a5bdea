#include "tools/mirror/copy.h"

#include "common/posix/file_time.h"
#include "common/posix/touched.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "fuse-client/paths/directory_reader.h"
#include "tools/mirror/retention.h"
#include "tools/mirror/step_applier.h"
#include "tools/mirror/step_sender.h"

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
}

Time MirrorCopy::now() {
  return timeOfNanos(nanosOf(loadedAt_) +
                     (directory_.env().clock.bootMs() - loadedMs_) * 1'000'000);
}

Task<void> MirrorCopy::add(MirrorInfo settings) {
  co_await directory_.records();
  settings.directory = directory_.inode()->ino;
  settings.id = directory_.env().random.next();
  auto err = co_await directory_.vfs().offsite().addMirror(settings, directory_.user());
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

Task<std::vector<uint64_t>> MirrorCopy::bases() {
  auto all = co_await directory_.snapshots();
  auto isLast = [this](auto& one) { return one.id == record_.snapshot; };
  std::stable_partition(all.begin(), all.end(), isLast);
  std::vector<uint64_t> identities;
  for (auto& one : all) {
    if (isCopyName(one.name) || mirrorOfBaseName(one.name)) identities.push_back(one.identity);
  }
  co_return identities;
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
    // It was the source of that mirror, until the direction changed.
    if (auto mirror = mirrorOfBaseName(one.name); mirror && isSuperseded)
      co_await directory_.removeBases(all, *mirror);
    bool isCopy = isCopyName(one.name);
    if (isCopy && !isSuperseded) {
      copies.push_back(one);
    } else if ((isCopy || one.name.starts_with(kProbeName)) && !one.onHold) {
      co_await directory_.remove(one);
    }
  }
  auto reachSec = isScheduled_ ? int64_t(record_.everySec) * (record_.keep - 1) : 0;
  auto surplus = surplusCopies(kj::mv(copies), record_.keep, reachSec);
  for (auto& one : surplus) {
    if (!one.onHold) co_await directory_.remove(one);
  }
}

// --- updates ---

std::optional<MirrorUpdate> MirrorCopy::interruptedUpdate() const {
  if (record_.checkpoint.empty()) return std::nullopt;
  auto words = kj::heapArray<capnp::word>(record_.checkpoint.size() / sizeof(capnp::word));
  memcpy(words.asBytes().begin(), record_.checkpoint.data(), words.asBytes().size());
  kj::ArrayPtr<const capnp::word> segment = words;
  capnp::SegmentArrayMessageReader reader(kj::arrayPtr(&segment, 1));
  auto saved = reader.getRoot<schema::MirrorCheckpoint>();
  return MirrorUpdate{saved.getBase(), saved.getIdentity(), fromWire(saved.getDataTime()),
                      fromWire(saved.getPosition())};
}

Task<void> MirrorCopy::saveCheckpoint(MirrorUpdate update) {
  capnp::MallocMessageBuilder message;
  auto saved = message.initRoot<schema::MirrorCheckpoint>();
  saved.setBase(update.base);
  saved.setIdentity(update.identity);
  toWire(update.dataTime, saved.initDataTime());
  toWire(update.position, saved.initPosition());
  auto words = capnp::canonicalize(saved.asReader());
  record_.checkpoint = textOf(words.asBytes());
  return save();
}

Task<void> MirrorCopy::beginUpdate() {
  if (!std::exchange(record_.updating, true)) co_await save();
}

Task<void> MirrorCopy::commit(MirrorUpdate update) {
  // If this dies before the record is saved, the next round starts from the copy before, which the
  // source still has.
  auto copy = co_await directory_.take(copyName(update.dataTime), update.identity);
  record_.dataTime = update.dataTime;
  record_.error.clear();
  co_await completeAs(copy);
}

Task<void> MirrorCopy::completeAs(SnapshotInfo copy) {
  record_.snapshot = copy.id;
  record_.updating = false;
  record_.checkpoint.clear();
  co_await save();
  co_await applyRetention();
}

Task<void> MirrorCopy::recover() {
  co_await applyRetention();
  if (record_.checkpoint.empty()) co_await rollBack();
}

Task<void> MirrorCopy::rollBack() {
  if (!record_.updating) co_return;
  if (!std::exchange(record_.checkpoint, {}).empty()) co_await save();
  auto last = co_await lastCopy();
  if (!last) {
    StepApplier applier(directory_, std::nullopt, 0);
    co_await applier.clear();
    co_await applier.sync();
    co_return co_await completeAs(SnapshotInfo());
  }
  bool hasNewInodes = co_await revertTo(*last);
  bool isOfFormerSource = mirrorOfBaseName(last->name).has_value();
  if (!hasNewInodes && !isOfFormerSource) co_return co_await completeAs(*last);
  // The next update finds inodes through the last copy, so that must have the new ones.
  bool isCopy = isOfFormerSource || isCopyName(last->name);
  std::string name = isCopy ? copyName(record_.dataTime) : kProbeName;
  auto again = co_await directory_.take(name, last->identity);
  co_await completeAs(again);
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
  co_return applier.hasCreatedInodes();
}

// --- changing direction ---

Task<bool> MirrorCopy::hasDiverged(std::optional<SnapshotInfo> common, MirrorObserver& observer) {
  if (!common) {
    DirectoryReader reader(directory_.tree(), directory_.inode());
    auto entries = co_await reader.next();
    check(entries.err());
    co_return !entries->empty();
  }
  auto probe = co_await directory_.take(kProbeName);
  if (record_.demoted) co_await refuseOutsideLinks(probe.id);
  bool differs = false;
  auto tell = [&differs, &observer](const PathChange& change) {
    differs = true;
    return observer.diverged(change);
  };
  auto err =
      co_await listPathChanges(directory_.vfs(), directory_.scope(common->id, probe.id), tell);
  check(err);
  co_await directory_.remove(probe);
  co_return differs;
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

Task<void> MirrorCopy::follow(uint64_t base, bool keepsDiverged, MirrorObserver& observer) {
  auto all = co_await directory_.snapshots();
  auto common = withIdentity(all, base);
  if (base != 0 && !common) failMalformed("it names a snapshot that was not offered");
  bool diverged = co_await hasDiverged(common, observer);
  if (diverged && !keepsDiverged) {
    failCommand(kExitUnsafe,
                directory_.label() +
                    (common ? " has changes that the source lacks"
                            : " has no snapshot in common with the source") +
                    "; with --yes its contents are kept in a snapshot, and it follows the source");
  }
  if (diverged) {
    auto kept = co_await directory_.takeHeld(divergedName(now()));
    observer.keptDiverged(kept);
    if (!common) record_.snapshot = kept.id;  // until there is a copy, a promotion returns to this
  }
  record_.demoted = false;
  if (!common) co_return co_await save();

  record_.snapshot = common->id;
  record_.dataTime = common->created;
  record_.updating = true;
  co_await save();
  co_await rollBack();
}

Task<std::optional<SnapshotInfo>> MirrorCopy::promote() {
  co_await rollBack();
  co_await applyRetention();
  auto last = co_await lastCopy();
  std::optional<SnapshotInfo> wayBack;
  if (last && isCopyName(last->name))
    wayBack = co_await directory_.takeHeld(baseSnapshotName(record_.id, now()), last->identity);
  co_await unseal();
  co_return wayBack;
}

}  // namespace dfs
