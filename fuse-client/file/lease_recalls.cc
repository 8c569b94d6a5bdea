#include "fuse-client/file/lease_recalls.h"

namespace dfs {
namespace {

constexpr uint64_t kHoldMs = 100;       // from the grant, while a program keeps writing (G11)
constexpr uint64_t kWritePauseMs = 3;   // after which it counts as having stopped
constexpr uint32_t kPublishTries = 10;  // of a recall, when the name server refuses

bool isReportable(File* file, uint64_t sequence) {
  if (file == nullptr || !file->knowsEarlyWrites() || file->leaseSequence() != sequence)
    return false;
  // Any other is better returned, so that its attributes can be cached.
  bool isWritten = file->io().any(PendingIo::Which::WRITES) ||
                   (file->isOpenForWrite() && (file->dirty() || !file->publishing().idle()));
  return isWritten && file->answeredSize() == file->contents().publishedSize();
}

}  // namespace

LeaseRecalls::LeaseRecalls(Env& env, Session& session, StorageClient& storage, KernelCache& kernel,
                           OpLog& oplog, DirectoryLeases& directoryLeases, MetadataClient& metadata,
                           Accesses& accesses, FileTable& files, Flusher& flusher,
                           FileLeases& leases, kj::TaskSet& tasks)
    : env_(env),
      session_(session),
      storage_(storage),
      kernel_(kernel),
      oplog_(oplog),
      directoryLeases_(directoryLeases),
      metadata_(metadata),
      accesses_(accesses),
      files_(files),
      flusher_(flusher),
      leases_(leases),
      tasks_(tasks) {}

void LeaseRecalls::decline(InodeId ino, uint64_t sequence) {
  // A grant that nobody here wants goes back at once: unacknowledged it would be recalled only after
  // a whole period. What the same grant is used for already (by an acquire that overtook) stays.
  KJ_IF_MAYBE(file, files_.find(ino)) {
    if (file->held() && file->leaseSequence() == sequence) return;
  }
  recall(ino, sequence);
}

void LeaseRecalls::recall(InodeId ino, uint64_t sequence) {
  KJ_IF_MAYBE(file, files_.find(ino)) {
    if (file->held() && file->leaseSequence() == sequence) {
      if (!file->lease().recalled()) tasks_.add(answerRecall(kj::addRef(*file)));
      return;
    }
    if (file->leaseSequence() < sequence) file->lease().giveUp(sequence);
  }
  tasks_.add(sendRelease(ino, sequence));
}

Task<void> LeaseRecalls::report(InodeId ino, uint64_t sequence,
                                schema::Callback::ReportResults::Builder results) {
  if (!isReportable(files_.find(ino), sequence)) co_return;
  co_await oplog_.caughtUp();
  co_await accesses_.known(ino);
  auto* file = files_.find(ino);
  if (!isReportable(file, sequence)) co_return;
  Attr attr;
  file->putWithEarlyWrites(attr);
  auto to = results.initReport();
  to.setSize(attr.size);
  to.setAllocated(attr.allocated);
  if (file->contents().mtimeDirty()) toWire(attr.mtime, to.initMtime());
}

Task<void> LeaseRecalls::answerRecall(kj::Own<File> file) {
  auto sequence = file->leaseSequence();
  auto until = file->lease().takenAtMs() + kHoldMs;
  auto use = file->lease().use();
  auto isWriting = [&file]() { return file->io().any(PendingIo::Which::UNANSWERED); };
  bool goesOn = isWriting() || env_.clock.bootMs() <= file->lastUsedMs() + kWritePauseMs;
  while (goesOn && file->isOpenForWrite() && env_.clock.bootMs() < until) {
    auto changes = file->changes();
    co_await env_.clock.timer().afterDelay(kWritePauseMs * kj::MILLISECONDS);
    goesOn = isWriting() || file->changes() != changes;
  }
  use = nullptr;
  if (file->leaseSequence() == sequence && !file->lease().recalled())
    co_await giveBack(kj::mv(file));
}

void LeaseRecalls::releaseIdle(File& file) {
  if (file.isOpen()) {
    tasks_.add(giveBack(kj::addRef(file)));
  } else {
    // It goes back with many others in one call, and its pages stay.
    directoryLeases_.adoptIdleFile(file.ino(), file.leaseSequence());
    files_.dropLease(file);
  }
}

Task<void> LeaseRecalls::giveBack(kj::Own<File> file) {
  file->lease().beginRecall(env_.clock.bootMs());
  auto era = file->lease().era();
  auto sequence = file->leaseSequence();
  auto signs = kj::Promise<void>(sayReleasing(kj::addRef(*file))).eagerlyEvaluate(nullptr);
  Backoff backoff(env_, 50, 1000);
  file->io().expectSync(PendingIo::Which::WRITES);
  files_.window().hurry();
  // What was answered ahead rests on the lease until it is applied: should the name server be killed first, it is claimed again.
  co_await oplog_.caughtUp();
  co_await accesses_.known(file->ino());
  kernel_.invalidateForOthers(file->ino());
  co_await kernel_.invalidated();
  for (uint32_t tries = 1;; ++tries) {
    while (file->lease().used() && file->lease().era() == era) co_await file->lease().next();
    if (file->lease().era() != era || !file->dirty()) break;
    auto err = co_await flusher_.publish(kj::addRef(*file));
    if (file->lease().era() != era) break;
    if (err == Errno::OK) continue;
    if (tries >= kPublishTries) {
      file->loseData("the name server rejected it");
      break;
    }
    co_await backoff.wait();
  }
  signs = nullptr;
  // Without a wait since it was found clean.
  if (file->lease().era() == era) {
    bool pages = file->kernel().cache().present;
    files_.dropLease(*file);
    file->lease().giveUp(sequence);
    file->kernel().leaseReturned();
    if (pages) co_await dropForRecall(kj::addRef(*file));
    file->lease().endRecall();
    co_await sendRelease(file->ino(), sequence);
  }
  file->lease().endRecall();
  leases_.wakeWaiters(*file);
}

Task<void> LeaseRecalls::dropForRecall(kj::Own<File> file) {
  // V6: whatever the times say. A READ or WRITE holds its pages and would itself wait for this recall, so the wait ends when one
  // comes (V3). The next GETATTR or lock waits for the rest.
  auto patience = files_.waits().optionalMs / (file->io().idle() ? 1 : 10);
  auto dropped = file->kernel().invalidatePages();
  auto comes = kj::Promise<void>(requestComes(kj::addRef(*file)));
  auto late = env_.clock.timer().afterDelay(patience * kj::MILLISECONDS);
  auto ended = dropped.exclusiveJoin(kj::mv(comes)).exclusiveJoin(kj::mv(late));
  co_await kj::mv(ended);
}

Task<void> LeaseRecalls::requestComes(kj::Own<File> file) {
  auto begun = file->io().begun();
  while (file->io().begun() == begun) co_await file->io().next();
}

Task<void> LeaseRecalls::sayReleasing(kj::Own<File> file) {
  for (;;) {
    co_await env_.clock.timer().afterDelay(kRecallSignMs * kj::MILLISECONDS);
    auto ino = file->ino().value;
    auto sequence = file->leaseSequence();
    auto waitsFor = storage_.waitsFor();
    if (waitsFor.empty() && file->lease().used()) waitsFor = "work on the file";
    auto sent = kj::Promise<capnp::Response<schema::Session::ReleasingResults>>(
        session_.ask<schema::Session::ReleasingResults>(
            [ino, sequence, waitsFor](schema::Session::Client& session) {
              auto request = session.releasingRequest();
              request.setIno(ino);
              request.setSequence(sequence);
              request.setWaitsFor(waitsFor.c_str());
              return request;
            }));
    auto tried = co_await attempt(kj::mv(sent));
    KJ_IF_MAYBE(failure, tried.failure) {
      KJ_LOG(WARNING, "the name server did not accept a progress report for a recall", *failure);
    }
  }
}

Task<void> LeaseRecalls::sendRelease(InodeId ino, uint64_t sequence) {
  bool pinned = kernel_.inodes().inUse(ino);
  if (pinned) kernel_.inodes().pin(ino);
  // Whatever it says, the lease is not used any more; the name server ignores what is old (G1).
  co_await metadata_.ask<schema::Session::ReleaseResults>(
      [ino, sequence, pinned](schema::Session::Client& session) {
        auto request = session.releaseRequest();
        auto list = request.initLeases(1);
        list[0].setIno(ino.value);
        list[0].setSequence(sequence);
        list[0].setPinned(pinned);
        return request;
      });
}

void LeaseRecalls::addClaims(Claims& claims) {
  for (auto file : files_.all()) {
    if (file->held())
      claims.leases.push_back(
          {file->ino(), file->leaseSequence(), kernel_.inodes().inUse(file->ino())});
  }
  for (auto ino : kernel_.inodes().pinned()) {
    auto file = files_.find(ino);
    if (file == nullptr || !file->held()) claims.leases.push_back({ino, 0, true});
  }
}

}  // namespace dfs
