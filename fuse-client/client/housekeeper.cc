#include "fuse-client/client/housekeeper.h"

namespace dfs {
namespace {

constexpr uint64_t kTickMs = 500;
constexpr uint64_t kPublishEarlyMs = 1'000;  // so that kPublishAfterMs holds with the work included
constexpr uint64_t kIdleReleaseMs = 30'000;  // nothing dirty, nobody at work
constexpr uint64_t kTightReleaseMs =
    1'000;  // the same, where files take more than their share of memory
constexpr uint64_t kBytesPerFile = 2'000;

}  // namespace

Housekeeper::Housekeeper(Env& env, OpLog& oplog, FileTable& files, Locks& locks, Flusher& flusher,
                         LeaseRecalls& recalls, ReadAhead& readAhead, InodeRefs& refs,
                         WriteReporter& reporter, JournalBudget& journals, uint64_t memoryBytes)
    : env_(env),
      oplog_(oplog),
      files_(files),
      locks_(locks),
      flusher_(flusher),
      recalls_(recalls),
      readAhead_(readAhead),
      refs_(refs),
      reporter_(reporter),
      journals_(journals),
      memoryBytes_(memoryBytes) {}

Task<void> Housekeeper::run() {
  for (;;) {
    co_await env_.clock.sleep(kTickMs);
    sweep();
  }
}

void Housekeeper::sweep() {
  auto now = env_.clock.bootMs();
  if (oplog_.inDoubt()) oplog_.syncInBackground();
  refs_.releasePins();
  readAhead_.dropIdle();
  journals_.releaseIfIdle();
  bool tight = files_.size() > memoryBytes_ / kBytesPerFile;
  auto unsavedSinceMs = oplog_.oldestMs();
  for (auto file : files_.all()) {
    if (journals_.exceeded()) flusher_.discardIfAbandonedAndStuck(*file);
    files_.record(*file);
    auto& journal = file->contents().journal();
    if (!journal.empty()) unsavedSinceMs = kj::min(unsavedSinceMs, journal.firstMs());
    bool isOld =
        file->dirty() && now >= file->contents().dirtySinceMs() + kPublishAfterMs - kPublishEarlyMs;
    bool isClosed = commitsClosedFiles_ && !file->isOpenForWrite() && !file->unlinked() &&
                    (file->dirty() || !file->io().idle());
    bool due = file->held() && !file->recovering() && (isOld || isClosed);
    if (due && file->publishing().idle()) flusher_.publishInBackground(*file);
    reporter_.sweep(*file);
    if (!file->idle()) continue;
    bool unused = now >= file->lastUsedMs() + (tight ? kTightReleaseMs : kIdleReleaseMs);
    if (unused && file->held()) recalls_.releaseIdle(*file);
    files_.evictIfUnused(*file);
  }
  reporter_.endSweep();
  locks_.holders().forgetReleasedBefore(unsavedSinceMs);
}

}  // namespace dfs
