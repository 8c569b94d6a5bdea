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
                           Accesses& accesses, BlockIdCache& blockIds, FileTable& files,
                           Flusher& flusher, FileLeases& leases, kj::TaskSet& tasks)
    : env_(env),
      session_(session),
      storage_(storage),
      kernel_(kernel),
      oplog_(oplog),
      directoryLeases_(directoryLeases),
      metadata_(metadata),
      accesses_(accesses),
      blockIds_(blockIds),
      files_(files),
      flusher_(flusher),
      leases_(leases),
      tasks_(tasks) {}

void LeaseRecalls::decline(InodeId ino, uint64_t sequence) {
  // A grant that nobody here wants goes back at once, so that others need not recall it. It stays
  // if an acquire has overtaken it and uses the same grant.
  KJ_IF_MAYBE(file, files_.find(ino)) {
    if (file->held() && file->leaseSequence() == sequence) return;
  }
  recall(ino, sequence);
}

void LeaseRecalls::recall(InodeId ino, uint64_t sequence) {
  bool reserves = false;
  KJ_IF_MAYBE(file, files_.find(ino)) {
    if (file->held() && file->leaseSequence() == sequence) {
      if (!file->lease().recalled()) tasks_.add(answerRecall(kj::addRef(*file)));
      return;
    }
    if (file->leaseSequence() < sequence) file->lease().giveUp(sequence);
    // This answer may overtake the release of an interrupted file, so it must reserve it too (S8).
    reserves = file->recovering() && file->lease().awaited();
  }
  tasks_.add(sendRelease(ino, sequence, reserves));
}

Task<void> LeaseRecalls::report(InodeId ino, uint64_t sequence,
                                schema::Callback::ReportResults::Builder results) {
  auto isStuck = [&](File* file) {
    return file != nullptr && file->leaseSequence() == sequence &&
           (!file->recovering() || file->isSuspended()) && file->isStuck(session_.pools());
  };
  if (auto* file = files_.find(ino); !isReportable(file, sequence) && !isStuck(file)) co_return;
  co_await oplog_.caughtUp();
  co_await accesses_.known(ino);
  auto* file = files_.find(ino);
  bool isExact = isReportable(file, sequence);
  if (!isExact && !isStuck(file)) co_return;
  Attr attr;
  if (isExact) {
    file->putWithEarlyWrites(attr);
  } else {
    file->putWithStuckWrites(attr);
  }
  auto to = results.initReport();
  to.setSize(attr.size);
  to.setAllocated(attr.allocated);
  to.setIsStuck(!isExact);
  if (file->contents().mtimeDirty() || file->isSuspended()) toWire(attr.mtime, to.initMtime());
}

Task<void> LeaseRecalls::answerRecall(kj::Own<File> file) {
  auto sequence = file->leaseSequence();
  auto until = file->lease().takenAtMs() + kHoldMs;
  auto use = file->lease().use();
  auto isWriting = [&file]() { return file->io().any(PendingIo::Which::UNANSWERED); };
  bool goesOn = isWriting() || env_.clock.bootMs() <= file->lastUsedMs() + kWritePauseMs;
  while (goesOn && file->isOpenForWrite() && env_.clock.bootMs() < until) {
    auto changes = file->changes();
    co_await env_.clock.sleep(kWritePauseMs);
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
  auto suspensions = file->lease().suspensions();
  auto goesOn = [&]() {
    return file->lease().era() == era && file->lease().suspensions() == suspensions;
  };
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
    while (file->lease().used() && goesOn()) co_await file->lease().next();
    if (goesOn() && !file->dirty() && flusher_.hasNoteOfClose(file->ino())) {
      co_await flusher_.sendNotes();
      continue;
    }
    if (!goesOn() || !file->dirty()) break;
    auto err = co_await flusher_.publish(kj::addRef(*file));
    if (!goesOn()) break;
    if (err == Errno::OK) continue;
    if (tries >= kPublishTries) {
      interrupt(*file, Flusher::Cause::NAME_SERVER);
      break;
    }
    co_await backoff.wait();
  }
  signs = nullptr;
  if (file->lease().suspensions() != suspensions) co_return;  // releaseSuspended() goes on
  // Without a wait since it was found clean.
  if (file->lease().era() == era) co_await release(kj::addRef(*file), false);
  file->lease().endRecall();
  leases_.wakeWaiters(*file);
}

Task<void> LeaseRecalls::release(kj::Own<File> file, bool isSuspended) {
  auto sequence = file->leaseSequence();
  bool pages = file->kernel().cache().present;
  files_.dropLease(*file);
  file->lease().giveUp(sequence);
  file->kernel().leaseReturned();
  if (pages) co_await dropForRecall(kj::addRef(*file));
  file->lease().endRecall();
  co_await sendRelease(file->ino(), sequence, isSuspended);
}

void LeaseRecalls::interrupt(File& file, Flusher::Cause cause) {
  if (!file.held() || file.lease().isSuspended()) return;
  if (!file.lease().recalled()) file.lease().beginRecall(env_.clock.bootMs());
  auto chains = file.contents().unsyncedChains();
  chains.merge(file.storeRequests().chains());
  auto unpublished = file.contents().unpublishedBlocks();
  file.lease().suspend();
  listener_->takeWrites(file, cause);
  tasks_.add(releaseSuspended(kj::addRef(file), kj::mv(chains), kj::mv(unpublished)));
}

Task<void> LeaseRecalls::releaseSuspended(kj::Own<File> file, std::set<ChainId> chains,
                                          std::vector<BlockId> unpublished) {
  auto era = session_.era();
  auto signs = kj::Promise<void>(sayReleasing(kj::addRef(*file))).eagerlyEvaluate(nullptr);
  auto& requests = file->storeRequests();
  while (!requests.empty() && era == session_.era()) {
    requests.cancelStuck(session_.pools());
    co_await requests.next().exclusiveJoin(session_.viewAfter(session_.view().version));
  }
  // What was overwritten in place can be read, so it must not change in a power cut (Y1).
  if (era == session_.era()) co_await attempt(kj::Promise<void>(syncServing(kj::mv(chains))));
  co_await file->commandsAnswered();  // A late commit would undo the replay.
  co_await oplog_.caughtUp();
  kernel_.invalidateForOthers(file->ino());
  co_await kernel_.invalidated();
  signs = nullptr;
  bool reserves = file->recovering();
  // The lease is kept, and so claimed from a new leader, until the file is known to be reserved.
  if (reserves && era == session_.era() && file->held())
    co_await sendRelease(file->ino(), file->leaseSequence(), true);
  if (era == session_.era() && file->held()) {
    blockIds_.discard(kj::mv(unpublished));
    co_await release(kj::addRef(*file), reserves);
  }
  file->lease().endRecall();
  leases_.wakeWaiters(*file);
  // Only this ends the reservation, and the replay may have given up meanwhile.
  if (!reserves || era != session_.era()) co_return;
  [[maybe_unused]] auto use = co_await leases_.useLease(kj::mv(file));
}

Task<void> LeaseRecalls::syncServing(std::set<ChainId> chains) {
  for (bool isDone = false; !isDone;) {
    std::erase_if(chains, [this](ChainId chain) { return session_.pools().isDown(chain); });
    kj::Promise<Outcome<SyncStamps>> synced =
        storage_.syncer().sync({chains.begin(), chains.end()});
    auto changed = session_.viewAfter(session_.view().version).then([]() { return false; });
    isDone = co_await synced.then([](auto&&) { return true; }).exclusiveJoin(kj::mv(changed));
  }
}

Task<void> LeaseRecalls::dropForRecall(kj::Own<File> file) {
  // V6: whatever the times say. A READ or WRITE holds its pages and would itself wait for this recall, so the wait ends when one
  // comes (V3). The next GETATTR or lock waits for the rest.
  auto patience = files_.waits().optionalMs / (file->io().idle() ? 1 : 10);
  auto dropped = file->kernel().invalidatePages();
  auto comes = kj::Promise<void>(requestComes(kj::addRef(*file)));
  auto late = env_.clock.sleep(patience);
  auto ended = dropped.exclusiveJoin(kj::mv(comes)).exclusiveJoin(kj::mv(late));
  co_await kj::mv(ended);
}

Task<void> LeaseRecalls::requestComes(kj::Own<File> file) {
  auto begun = file->io().begun();
  while (file->io().begun() == begun) co_await file->io().next();
}

Task<void> LeaseRecalls::sayReleasing(kj::Own<File> file) {
  for (;;) {
    co_await env_.clock.sleep(kRecallSignMs);
    auto ino = file->ino().value;
    auto sequence = file->leaseSequence();
    auto waitsFor = storage_.waitsFor();
    if (waitsFor.empty() && file->lease().used()) waitsFor = "work on the file";
    auto sent = kj::Promise<capnp::Response<schema::Session::ReleasingResults>>(
        session_.ask<schema::Session::ReleasingResults>(
            [ino, sequence, waitsFor,
             chain = storage_.awaitedChain()](schema::Session::Client& session) {
              auto request = session.releasingRequest();
              request.setIno(ino);
              request.setSequence(sequence);
              request.setWaitsFor(waitsFor.c_str());
              request.setWaitsForChain(chain.value);
              return request;
            }));
    auto tried = co_await attempt(kj::mv(sent));
    KJ_IF_MAYBE(failure, tried.failure) {
      KJ_LOG(WARNING, "the name server did not accept a progress report for a recall", *failure);
    }
    KJ_IF_MAYBE(answer, tried.value) {
      if (answer->getMaySuspend() && file->leaseSequence() == sequence &&
          file->isStuck(session_.pools()) && listener_->mayTakeWrites(*file))
        interrupt(*file, Flusher::Cause::STORES);
    }
  }
}

Task<void> LeaseRecalls::sendRelease(InodeId ino, uint64_t sequence, bool isSuspended) {
  bool pinned = kernel_.inodes().inUse(ino);
  if (pinned) kernel_.inodes().pin(ino);
  // Whatever it says, the lease is not used any more; the name server ignores what is old (G1).
  co_await metadata_.ask<schema::Session::ReleaseResults>(
      [ino, sequence, pinned, isSuspended](schema::Session::Client& session) {
        auto request = session.releaseRequest();
        auto list = request.initLeases(1);
        list[0].setIno(ino.value);
        list[0].setSequence(sequence);
        list[0].setPinned(pinned);
        list[0].setSuspended(isSuspended);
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
