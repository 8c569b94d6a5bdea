#include "tools/mirror/step_sender.h"

#include "common/base/checksum.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "fuse-client/vfs/wire_forms.h"
#include "tools/mirror/gaps.h"
#include "tools/mirror/inode_forms.h"

namespace dfs {
namespace {

// Reads run ahead of what is sent: four whole blocks, or some 80 small files.
constexpr uint64_t kQueuedWeightMax = 16U << 20;
constexpr uint64_t kLeastWeight = 64U << 10;
constexpr uint64_t kComparedBytesMin = 256;  // less is cheaper to send than to ask about

[[noreturn]] void failToResume() {
  failCommand(kExitFailed,
              "the interrupted update cannot be continued; run `dfs mirror sync --restart`");
}

MirrorBatch skipStep() {
  MirrorBatch batch(1);
  batch[0].initStep().setSkip();
  return batch;
}

}  // namespace

StepSender::StepSender(MirrorDirectory& directory, DiffScope scope, StepOptions options, Sink sink)
    : directory_(directory), scope_(kj::mv(scope)), options_(options), sink_(kj::mv(sink)) {}

Task<void> StepSender::run(StepPosition resume) {
  resume_ = resume;
  checkpointedMs_ = directory_.env().clock.bootMs();
  // What is renamed leaves first, so that the rest can be removed in place and all names are free.
  for (auto pass : {Pass::PARK, Pass::REMOVE, Pass::BUILD}) co_await runPass(pass);
  if (isSkipping()) failToResume();
  co_await closeLevels(InodeId(), false);
  if (done_.changes != 0) co_await closeTop();
  co_await drainTo(0);
}

// --- counting changes ---

bool StepSender::belongsTo(Pass pass, const DiffEntry& entry) {
  if (entry.kind != DiffEntry::Kind::REMOVED) return pass == Pass::BUILD;
  return pass == (entry.to ? Pass::PARK : Pass::REMOVE);
}

Task<void> StepSender::runPass(Pass pass) {
  auto walks = pass == Pass::PARK     ? DiffReader::Walks::FROM
               : pass == Pass::REMOVE ? DiffReader::Walks::NONE
                                      : DiffReader::Walks::TO;
  reader_.emplace(directory_.vfs(), scope_, walks);
  for (;;) {
    auto next = co_await reader_->next();
    if (!next.ok()) failInMirror(directory_.label(), next.err());
    if (!*next) co_return;
    auto& entry = **next;
    if (!belongsTo(pass, entry)) continue;
    bool skips = isSkipping();
    if (pass == Pass::BUILD) {
      co_await build(entry, skips);
    } else if (!skips) {
      co_await detach(pass, *entry.from);
    }
    count(entry);
    if (!skips) co_await offerCheckpoint(0);
  }
}

bool StepSender::isSkipping() {
  if (done_.changes == resume_.changes && done_.digest != resume_.digest) failToResume();
  return done_.changes < resume_.changes;
}

void StepSender::count(const DiffEntry& entry) {
  auto& name = entry.kind == DiffEntry::Kind::REMOVED ? *entry.from : *entry.to;
  done_.changes += 1;
  done_.digest = checksum(dataOf(name.name), done_.digest ^ name.attr.ino.value);
}

Task<void> StepSender::offerCheckpoint(uint64_t block) {
  if (!sendsCheckpoints_) co_return;
  auto nowMs = directory_.env().clock.bootMs();
  if (bytesSinceCheckpoint_ < options_.checkpointBytes &&
      nowMs - checkpointedMs_ < options_.checkpointMs)
    co_return;
  bytesSinceCheckpoint_ = 0;
  checkpointedMs_ = nowMs;
  OutgoingMirrorMessage message;
  toWire(StepPosition{done_.changes, block, done_.digest}, message.root().initCheckpoint());
  co_await enqueue(kj::mv(message));
}

// --- names ---

Task<void> StepSender::locate(DiffName name) {
  auto path = co_await reader_->pathOf(DiffSide::FROM, kj::mv(name));
  if (!path.ok()) failInMirror(directory_.label(), path.err());
  if (std::exchange(located_, *path) == *path) co_return;
  for (size_t at = 0; at == 0 || at < path->size();) {
    bool isLast = path->size() - at <= kLocatePathBytesMax;
    auto end = isLast ? path->size() : path->rfind('/', at + kLocatePathBytesMax);
    OutgoingMirrorMessage message;
    auto step = message.initStep().initLocate();
    step.setFromTop(at == 0);
    step.setPath(dataOf(path->substr(at, end - at)));
    co_await enqueue(kj::mv(message));
    at = end + 1;
  }
}

Task<void> StepSender::detach(Pass pass, DiffName name) {
  OutgoingMirrorMessage message;
  auto entry = std::exchange(name.name, "");
  if (pass == Pass::PARK) {
    message.initStep().setPark(dataOf(entry));
  } else {
    message.initStep().setRemove(dataOf(entry));
  }
  co_await locate(kj::mv(name));
  co_await enqueue(kj::mv(message));
}

Task<void> StepSender::build(DiffEntry entry, bool skips) {
  // The entries of a directory follow its own change, or its creation.
  bool isAdded = entry.kind == DiffEntry::Kind::ADDED;
  bool isAttached = isAdded && entry.from;
  co_await closeLevels(isAdded ? entry.to->directory : InodeId(), skips);
  if (entry.to->attr.kind == schema::Kind::DIRECTORY && !isAttached) {
    levels_.push_back({kj::mv(entry)});
    if (!skips) co_await openLevels();
    co_return;
  }
  if (skips) co_return;
  OutgoingMirrorMessage last;
  if (isAttached) {
    co_await locate(*entry.from);
    last.initStep().setAttach(dataOf(entry.to->name));
    co_return co_await enqueue(kj::mv(last));
  }
  co_await open(entry);
  if (isAdded && !entry.first) {
    last.initStep().adoptClose({});  // without attributes
    co_return co_await enqueue(kj::mv(last));
  }
  if (isAdded ? entry.to->attr.kind == schema::Kind::FILE : entry.contents)
    co_await sendContents(entry);
  co_await enqueue(readClosing(directory_, scope_.to, *entry.to));
}

Task<void> StepSender::openLevels() {
  // After a checkpoint also those that the interrupted run had opened.
  auto first = levels_.size();
  while (first > 0 && !levels_[first - 1].isOpen) --first;
  for (; first < levels_.size(); ++first) {
    co_await open(levels_[first].directory);
    levels_[first].isOpen = true;
  }
}

Task<void> StepSender::closeLevels(InodeId downTo, bool skips) {
  if (!skips) co_await openLevels();
  for (; !levels_.empty() && levels_.back().directory.to->attr.ino != downTo; levels_.pop_back()) {
    if (!skips) co_await enqueue(readClosing(directory_, scope_.to, *levels_.back().directory.to));
  }
}

Task<void> StepSender::open(DiffEntry entry) {
  if (entry.kind == DiffEntry::Kind::CHANGED) {
    co_await locate(entry.from.value_or(DiffName()));
    OutgoingMirrorMessage message;
    message.initStep().setOpen();
    co_return co_await enqueue(kj::mv(message));
  }
  // Who may read older copies depends on the permissions of what has the names now (P5).
  auto kind = entry.to->attr.kind;
  bool hasOlderCopies = scope_.from != 0 || options_.asker != nullptr;
  bool matters = kind == schema::Kind::DIRECTORY || (kind == schema::Kind::FILE && entry.first);
  co_await enqueue(readCreation(directory_, scope_.to, *entry.to, hasOlderCopies && matters));
}

Task<void> StepSender::closeTop() {
  // The receiver's own work there has changed its mtime.
  auto top = co_await hold(directory_.tree().host(),
                           directory_.vfs().snapshots().lookupIn(scope_.to, scope_.directory, ""));
  if (!top.ok()) failInMirror(directory_.label(), top.err());
  DiffName name;
  name.attr = **top;
  co_await open(DiffEntry());
  co_await enqueue(readClosing(directory_, scope_.to, name));
}

// --- contents ---

Task<void> StepSender::sendContents(DiffEntry entry) {
  auto& attr = entry.to->attr;
  if (attr.size == 0) co_return;
  if (options_.clones) {
    OutgoingMirrorMessage message;
    auto clone = message.initStep().initClone();
    clone.setDirectory(entry.to->directory.value);
    clone.setName(dataOf(entry.to->name));
    co_return co_await enqueue(kj::mv(message));
  }
  if (hasTimedOut_) {
    auto integrity = co_await readIntegrity(directory_, scope_.to, *entry.to);
    if (integrity == Integrity::UNAVAILABLE)
      co_return co_await enqueue(kj::Promise<MirrorBatch>(skipStep()));
  }
  std::optional cursor = DiffCursor{done_.changes == resume_.changes ? resume_.block : 0};
  if (attr.size <= attr.blockBytes) co_return co_await sendBlock(entry, 0);
  while (cursor) {
    auto page =
        co_await directory_.vfs().snapshots().diff(scope_, DiffPart::BLOCKS, attr.ino, *cursor);
    if (!page.ok()) failInMirror(directory_.label(), page.err());
    for (auto index : page->blocks) {
      if (skipped_ == attr.ino) co_return;
      co_await sendBlock(entry, index);
      co_await offerCheckpoint(index + 1);
    }
    cursor = page->next;
  }
}

Task<void> StepSender::sendBlock(DiffEntry entry, uint64_t index) {
  auto& attr = entry.to->attr;
  auto bytes = std::min<uint64_t>(attr.blockBytes, attr.size - index * attr.blockBytes);
  if (options_.asker != nullptr && bytes >= kComparedBytesMin && bytes <= kBlockBytes) {
    auto path = co_await reader_->pathOf(DiffSide::TO, *entry.to);
    if (!path.ok()) failInMirror(directory_.label(), path.err());
    if (path->size() <= kLocatePathBytesMax) {
      auto batch = compareBlock(directory_, scope_.to, *entry.to, index, *options_.asker, *path);
      co_return co_await enqueue(unlessLost(kj::mv(batch), *entry.to), bytes);
    }
  }
  auto batch = readBlockChanges(directory_, scope_, entry.from, *entry.to, index);
  co_await enqueue(unlessLost(kj::mv(batch), *entry.to), bytes);
}

Task<MirrorBatch> StepSender::unlessLost(kj::Promise<MirrorBatch> reading, DiffName file) {
  auto tried = co_await attempt(kj::mv(reading));
  KJ_IF_MAYBE(batch, tried.value) co_return kj::mv(*batch);
  auto integrity = Integrity::WHOLE;
  if (options_.skipsLost) integrity = co_await readIntegrity(directory_, scope_.to, file);
  if (integrity == Integrity::WHOLE)
    kj::throwFatalException(kj::mv(KJ_ASSERT_NONNULL(tried.failure)));
  hasTimedOut_ |= integrity == Integrity::UNAVAILABLE;
  skipped_ = file.attr.ino;
  co_return skipStep();
}

// --- single files ---

Task<std::optional<DiffName>> StepSender::findWhole(BaseLocator& locator, std::string path) {
  auto file = co_await locator.file(path);
  if (leadsNowhere(file.err()) || file.err() == Errno::INVAL) co_return std::nullopt;
  if (!file.ok()) failInMirror(locator.path(), file.err());
  auto mark = co_await readMark(directory_.vfs(), **file);
  if (!mark.ok()) failInMirror(locator.path(), mark.err());
  auto trail = locator.trail();
  auto& history = directory_.vfs().past();
  DiffName name;
  name.directory = trail.size() < 2 ? scope_.directory : history.origin(trail.rbegin()[1]->ino);
  name.name = path.substr(path.rfind('/') + 1);
  name.attr = **file;
  name.attr.ino = locator.ino();
  auto integrity = co_await readIntegrity(directory_, scope_.to, name);
  co_return integrity != Integrity::WHOLE || isMarked(*mark) ? std::nullopt : std::optional(name);
}

Task<void> StepSender::sendFiles(HeldInode top, std::vector<std::string> paths) {
  sendsCheckpoints_ = false;
  BaseLocator locator(directory_, top);
  for (auto& path : paths) {
    DiffEntry entry;
    entry.to = co_await findWhole(locator, path);
    if (entry.to) {
      co_await sendContents(entry);
      co_await enqueue(readClosing(directory_, scope_.to, *entry.to));
      continue;
    }
    auto refusal = skipStep();
    refusal.emplace_back().initStep().adoptClose({});
    co_await enqueue(kj::Promise<MirrorBatch>(kj::mv(refusal)));
  }
  co_await drainTo(0);
}

// --- the queue ---

kj::Promise<void> StepSender::enqueue(OutgoingMirrorMessage message) {
  MirrorBatch batch;
  batch.push_back(kj::mv(message));
  return enqueue(kj::Promise<MirrorBatch>(kj::mv(batch)));
}

Task<void> StepSender::enqueue(kj::Promise<MirrorBatch> batch, uint64_t bytes) {
  queue_.push_back({kj::mv(batch), std::max(bytes, kLeastWeight)});
  queuedWeight_ += queue_.back().weight;
  bytesSinceCheckpoint_ += bytes;
  return drainTo(kQueuedWeightMax);
}

Task<void> StepSender::drainTo(uint64_t weight) {
  while (queuedWeight_ > weight) {
    auto oldest = kj::mv(queue_.front());
    queue_.pop_front();
    queuedWeight_ -= oldest.weight;
    auto batch = co_await kj::mv(oldest.batch);
    for (auto& message : batch) co_await sink_(message.root());
  }
}

}  // namespace dfs
