#include "fuse-client/file/file_syncer.h"

#include "common/async/detached.h"
#include "common/async/parallel.h"

namespace dfs {
namespace {

constexpr size_t kFilesAtOnce = 256;  // that are saved: they share the syncs of their stores
constexpr uint64_t kAbandonedPollMs = 500;
constexpr uint64_t kSyncStreakMs = 1'000;
constexpr uint64_t kNeighborSpan =
    2'048;  // of inode numbers; files that were made together are close

}  // namespace

FileSyncer::FileSyncer(Session& session, KernelCache& kernel, OpLog& oplog,
                       MetadataClient& metadata, FileTable& files, Flusher& flusher,
                       kj::TaskSet& tasks)
    : session_(session),
      kernel_(kernel),
      oplog_(oplog),
      metadata_(metadata),
      files_(files),
      flusher_(flusher),
      tasks_(tasks) {}

Task<Errno> FileSyncer::fsync(InodeId ino, bool dataOnly) {
  if (kernel_.inodes().kind(ino) == schema::Kind::DIRECTORY) co_return co_await oplog_.durable();
  for (;;) {
    auto era = session_.era();
    uint64_t suspensions = 0;
    KJ_IF_MAYBE(file, files_.find(ino)) co_await file->recovered();
    KJ_IF_MAYBE(file, files_.find(ino)) suspensions = file->lease().suspensions();
    auto err = co_await fsyncOnce(ino, dataOnly);
    bool recovers = false;
    KJ_IF_MAYBE(file, files_.find(ino))
      recovers = file->recoveryEra() > era || file->lease().suspensions() > suspensions;
    if (!recovers) co_return err;
  }
}

Task<Errno> FileSyncer::fsyncOnce(InodeId ino, bool dataOnly) {
  auto found = files_.find(ino);
  if (found == nullptr || !found->held()) {
    if (found != nullptr) co_await found->io().done(Which::WRITES);
    // Y4: the holder, if there is one, syncs and publishes before this is answered.
    auto attr = co_await metadata_.getattr(ino);
    found = files_.find(ino);
    // Gone with the session that had it: what it lost is in its write errors.
    bool over = attr.err() == Errno::STALE && found != nullptr && !found->isOpen();
    if (over) co_return Errno::OK;
    if (!attr.ok()) co_return attr.err();
  }
  found = files_.find(ino);
  if (found == nullptr) co_return co_await oplog_.durable();
  auto file = kj::addRef(*found);
  file->markSynced();
  files_.recentWrites().forget(ino);  // a program that verifies its data reads what the stores have
  bool mayOmitCommit = dataOnly && !oplog_.isNew(ino) && file->contents().onlyOverwritten() &&
                       file->growthWith(0, 0) == 0;
  if (mayOmitCommit) {
    oplog_.hurry();  // while the stores sync
  } else {
    oplog_.commitFollows();
  }
  kj::Promise<void> written = file->io().doneForSync(Which::WRITES);
  auto err = Errno::OK;
  if (!dataOnly && flusher_.mayCommitTimesFirst(*file))
    err = co_await flusher_.commitTimes(kj::addRef(*file));
  co_await kj::mv(written);
  auto rest = co_await flusher_.makeDurable(kj::mv(file), dataOnly);
  co_return err == Errno::OK ? rest : err;
}

void FileSyncer::commitNeighbors(InodeId ino) {
  auto isUnsaved = [](File& file) {
    return file.held() && !file.recovering() && (file.dirty() || !file.io().idle()) &&
           file.publishing().idle() && file.isUntouchedSinceClose();
  };
  auto* synced = files_.find(ino);
  if (synced == nullptr || !isUnsaved(*synced)) return;
  auto now = session_.clock().bootMs();
  if (now >= std::exchange(streakEndsMs_, now + kSyncStreakMs)) return;
  auto near = files_.all(InodeId(ino.value - std::min(ino.value, kNeighborSpan)),
                         InodeId(ino.value + kNeighborSpan));
  std::erase_if(
      near, [&](File* file) { return file->isOpen() || file->unlinked() || !isUnsaved(*file); });
  std::stable_partition(near.begin(), near.end(), [ino](File* file) { return file->ino() > ino; });
  near.resize(std::min(near.size(), kFilesAtOnce));
  for (auto* file : near) flusher_.publishInBackground(*file);
}

bool FileSyncer::takeLostChange(InodeId ino, FileHandle handle, bool isRoot) {
  bool isLost = oplog_.takeLostChange(ino);
  if (isRoot) isLost = oplog_.takeLostChange(kWholeMount) || isLost;
  if (isLost) reported_[ino] = {files_.newHandleNumber(), {}};
  if (auto known = reported_.find(ino); known != reported_.end() && handle != 0) {
    auto& [openBelow, told] = known->second;
    if (handle < openBelow && told.insert(handle).second) isLost = true;
  }
  // A program may rely on the order of its changes in other directories (D3).
  if (isRoot || kernel_.inodes().kind(ino) == schema::Kind::DIRECTORY)
    isLost = oplog_.takeUnreportedLoss() || isLost;
  return isLost;
}

Task<Errno> FileSyncer::fsyncAll() {
  auto files = co_await syncFiles(true);
  auto names = co_await oplog_.durable();
  co_return files == Errno::OK ? names : files;
}

Task<Errno> FileSyncer::untilAbandoned(InodeId ino, IfAbandoned ifAbandoned) {
  for (;;) {
    co_await session_.clock().sleep(kAbandonedPollMs);
    auto* file = files_.findActive(ino);
    if (file == nullptr || !flusher_.isAbandonedAndStuck(*file)) continue;
    if (ifAbandoned == IfAbandoned::KEEP) co_return Errno::OK;
    flusher_.discardIfAbandonedAndStuck(*file);
  }
}

Task<Errno> FileSyncer::saveAll(IfAbandoned ifAbandoned, kj::Function<void()> onProgress) {
  std::vector<InodeId> inos;
  for (auto* file : files_.all()) {
    if (file->isUnsaved()) inos.push_back(file->ino());
  }
  Errno result = Errno::OK;
  auto saveOne = [&](size_t index) {
    auto saved = detached<Errno>(tasks_, fsync(inos[index], false));
    return saved.exclusiveJoin(untilAbandoned(inos[index], ifAbandoned)).then([&](Errno err) {
      onProgress();
      if (err != Errno::OK) result = err;
    });
  };
  co_await forEachIndex(inos.size(), kFilesAtOnce, saveOne);
  co_return result;
}

Task<Errno> FileSyncer::syncFiles(bool isFsync) {
  auto result = co_await saveAll(isFsync ? IfAbandoned::KEEP : IfAbandoned::DISCARD, []() {});
  for (auto file : files_.all()) {
    if (auto err = file->errors().takeForMount(isFsync); err != Errno::OK) result = err;
  }
  co_return result;
}

}  // namespace dfs
