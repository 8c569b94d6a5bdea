#include "nameserver/raft/synced_mark.h"

#include "common/base/checksum.h"
#include "common/storage/damaged_file.h"

namespace dfs {
namespace {

constexpr auto kSyncedMarkName = "synced"_kj;
constexpr uint64_t kSyncedMarkRestMs = 10;

struct SyncedMark {
  uint64_t sequence = 0;
  uint64_t index = 0;
  uint64_t sum = 0;

  kj::ArrayPtr<kj::byte> bytes() { return kj::arrayPtr(this, 1).asBytes(); }
  uint64_t rightSum() { return checksum(bytes().slice(0, offsetof(SyncedMark, sum))); }
};

}  // namespace

Task<void> checkSyncedMark(Disk& disk, const RaftLog& log) {
  auto file = co_await disk.open(kSyncedMarkName, OpenMode::MUST_EXIST);
  if (!file.ok()) co_return;
  SyncedMark mark;
  auto got = co_await (*file)->read(0, mark.bytes());
  if (!got.ok() || mark.sum != mark.rightSum()) co_return;
  // The index tells a log that an older version has made anew, behind a snapshot.
  if (mark.sequence <= log.syncedSequence() || mark.index <= log.lastIndex()) co_return;
  throwDamaged("the log",
               kj::str("the entries from index ", log.lastIndex() + 1, " to ", mark.index,
                       " had been synced, and are missing. A name server that is alone "
                       "starts without them once the file `synced` is removed"));
}

Task<void> keepSyncedMark(Env& env, RaftLog& log) {
  for (kj::Own<DiskFile> file;;) {
    if (file.get() == nullptr) {
      auto opened = co_await env.disk.open(kSyncedMarkName, OpenMode::CREATE);
      if (opened.ok()) file = kj::mv(*opened);
    }
    SyncedMark mark{log.syncedSequence(), log.syncedIndex()};
    mark.sum = mark.rightSum();
    auto err = Errno::OK;  // on a full disk the mark lags
    if (file.get() != nullptr) err = co_await file->write(0, mark.bytes());
    if (err == Errno::IO) {
      file = nullptr;
      (void)co_await env.disk.remove(kSyncedMarkName);
    }
    co_await env.clock.sleep(kSyncedMarkRestMs);
    if (log.syncedSequence() == mark.sequence) co_await log.nextSync();
  }
}

Task<void> removeSyncedMark(Disk& disk) {
  auto err = co_await disk.remove(kSyncedMarkName);
  if (err == Errno::OK) err = co_await disk.syncDirectory("");
  KJ_REQUIRE(err == Errno::OK || err == Errno::NO_ENT, "cannot remove the file `synced`",
             nameOf(err));
}

}  // namespace dfs
