// The exclusive lease on a file: asked for, used, recalled, given back (G).

#include "fuse-client/vfs/client.h"

namespace dfs {
namespace {

constexpr uint64_t kDropPatienceMs = 20;     // of a recall, for the kernel to forget pages
constexpr uint64_t kBusyDropPatienceMs = 2;  // where READs or WRITEs of ours hold some of them
constexpr uint64_t kIdleReleaseMs = 30'000;  // nothing dirty, nobody at work
constexpr uint64_t kTightReleaseMs = 1'000;  // the same, where files take more than their share of memory
constexpr uint64_t kBytesPerFile = 2'000;
constexpr uint32_t kDropsPerTick = 2'000;  // of all pages of a file
constexpr uint64_t kRestMs = 50;  // the kernel sends it at once, if it is given a processor
constexpr uint64_t kRestTickMs = 10;
constexpr uint64_t kRestRunNs = 20'000'000;  // in the kernel, until the rest is sent
constexpr uint64_t kRestsMsMax = 1'000;      // of a recall; then those who ask have their turn
constexpr uint64_t kTickMs = 500;
constexpr uint64_t kPublishEarlyMs = 1'000;  // so that kPublishAfterMs holds with the work included
constexpr uint32_t kPublishTries = 10;       // of a recall, when the name server refuses

}  // namespace

Task<Outcome<kj::Own<LeaseUse>>> Client::exclusive(kj::Own<File> file, bool append) {
  for (;;) {
    if (file->recovering) co_await file->recovered();
    auto use = co_await useLease(kj::addRef(*file), append);
    if (!file->recovering) co_return kj::mv(use);
  }
}

Task<Outcome<kj::Own<LeaseUse>>> Client::useLease(kj::Own<File> file, bool append) {
  for (;;) {
    file->lastUsedMs = nowMs();
    bool rest = append && file->restsAwaited > 0 && nowMs() < file->lease->recalledAtMs() + kRestsMsMax;
    if (file->held() && (!file->lease->leaving() || rest)) {
      if (names_.leaseValid()) co_return file->lease->use();
      co_await names_.whenValid();
      continue;
    }
    auto granted = file->lease->awaitUse();
    wakeWaiters(*file);
    auto use = co_await kj::mv(granted);
    co_return kj::mv(use);
  }
}

bool Client::mayBeInCall(int32_t tid, uint64_t ranNs) {
  KJ_IF_MAYBE(callers, callers_) {
    auto state = callers->thread(tid);
    KJ_IF_MAYBE(s, state) return s->ready && s->ranNs < ranNs + kRestRunNs;
  }
  return false;
}

Task<void> Client::awaitRest(kj::Own<LeaseUse> use, kj::Own<File> file, uint64_t request,
                             int32_t tid) {
  // The kernel ends a WRITE where a page ends that it does not have: what a program has appended in one
  // call may come in two, and nobody's bytes belong in between (O_APPEND is atomic).
  auto seen = file->appends;
  ++file->restsAwaited;
  KJ_DEFER(--file->restsAwaited);
  auto next = [&file]() { return file->lease->next().exclusiveJoin(file->pages->next()); };
  while (!file->pages->isAnswered(request) && use->good()) co_await next();
  uint64_t ranNs = 0;
  KJ_IF_MAYBE(callers, callers_) {
    KJ_IF_MAYBE(state, callers->thread(tid)) ranNs = state->ranNs;
  }
  auto from = nowMs();
  auto until = from + kRestMs;
  while (nowMs() < until && file->appends == seen && use->good()) {
    auto late = env_.clock.timer().afterDelay((until - nowMs()) * kj::MILLISECONDS);
    co_await late.exclusiveJoin(file->lease->next()).exclusiveJoin(file->appended.next());
    // On a busy machine it may not have had a processor yet.
    if (nowMs() >= until && nowMs() < from + kRestsMsMax && mayBeInCall(tid, ranNs)) {
      until = nowMs() + kRestTickMs;
    }
  }
}

Task<void> Client::acquire(kj::Own<File> file) {
  Backoff backoff(env_, 5, 200);
  Errno err = Errno::OK;
  while (!file->held()) {
    auto ino = file->ino.value;
    auto era = names_.era();
    auto mark = file->xattrs.mark();
    co_await names_.owned().handOver(file->ino);
    auto change = names_.memory().begin(file->ino);  // for others from the answer on, and here
    auto tried = co_await attempt(kj::Promise<capnp::Response<schema::Session::AcquireResults>>(
        names_.ask<schema::Session::AcquireResults>([ino](schema::Session::Client& session) {
          auto request = session.acquireRequest();
          request.setIno(ino);
          return request;
        })));
    KJ_IF_MAYBE(failure, tried.failure) {
      KJ_LOG(ERROR, "a lease could not be had", file->ino, *failure);
      err = errnoOf(*failure);
      break;
    }
    auto& answer = KJ_ASSERT_NONNULL(tried.value);
    names_.memory().changed(answer.getCount());
    err = answer.getErr();
    if (err != Errno::OK) break;
    if (names_.era() != era) continue;  // granted to a session that has ended since
    auto grant = answer.getGrant();
    if (!file->lease->mayTake(grant.getSequence())) {
      co_await backoff.wait();  // overtaken by its own recall (G1)
      continue;
    }
    install(*file, grant, answer.getAttr());
    names_.acknowledge(file->ino, file->lease->sequence(), false);
    file->xattrs.told(answer.getAttr().getXattrs(), mark);
    file->contents.map.reset(answer.getAttr().getSize(), answer.getAttr().getBlockBytes(),
                    answer.getRowsComplete());
    for (auto row : answer.getRows()) {
      file->contents.map.put(row.getIndex(), {BlockId(row.getBlock()), row.getEnd(), row.getShared()});
    }
  }
  file->lease->endAsking(err);
}

void Client::install(File& file, schema::Grant::Reader grant, schema::Attr::Reader attr) {
  if (grant.hasNow()) names_.clock().told(fromWire(grant.getNow()));
  file.lease->take(grant.getSequence(), names_.era(), grant.getView());
  file.contents.take(attr);
  file.told.leasedWith(attr.getSize());
  file.takeRights(attr);
  if (!file.recovering) file.nameless = attr.getNlink() == 0;
  file.xattrs.told(attr.getXattrs(), file.xattrs.mark());
  if (attr.getBlockBytes() != 0) file.blockBytes = attr.getBlockBytes();
  file.lastUsedMs = nowMs();
  file.pages->leased(fromWire(attr.getDataVersion()));
}

void Client::decline(InodeId ino, uint64_t sequence) {
  // A grant that nobody here wants goes back at once: unacknowledged it would be recalled only after
  // a whole period. What the same grant is used for already (by an acquire that overtook) stays.
  KJ_IF_MAYBE(file, findFile(ino)) {
    if (file->held() && file->lease->sequence() == sequence) return;
  }
  recall(ino, sequence);
}

bool Client::holds(InodeId ino) {
  KJ_IF_MAYBE(file, findFile(ino)) return file->held() && !file->lease->recalled();
  return false;
}

void Client::moved(InodeId ino) {
  KJ_IF_MAYBE(file, findFile(ino)) file->attrSequence = 0;
}

void Client::recall(InodeId ino, uint64_t sequence) {
  KJ_IF_MAYBE(file, findFile(ino)) {
    if (file->held() && file->lease->sequence() == sequence) {
      if (!file->lease->recalled()) tasks_.add(giveBack(kj::addRef(*file)));
      return;
    }
    if (file->lease->sequence() < sequence) file->lease->giveUp(sequence);
  }
  tasks_.add(sendRelease(ino, sequence));
}

Task<void> Client::giveBack(kj::Own<File> file) {
  file->lease->beginRecall(nowMs());
  auto era = file->lease->era();
  auto sequence = file->lease->sequence();
  auto signs = kj::Promise<void>(sayReleasing(kj::addRef(*file))).eagerlyEvaluate(nullptr);
  Backoff backoff(env_, 50, 1000);
  window_.hurry();
  // What was answered ahead rests on the lease until it is applied: should the name server be killed first, it is claimed again.
  co_await names_.ahead().caughtUp();
  co_await names_.memory().kernelAsksAll();
  co_await kernelAsksFor(file->ino);
  for (uint32_t tries = 1;; ++tries) {
    while (file->lease->used() && file->lease->era() == era) co_await file->lease->next();
    if (file->lease->era() != era || !file->dirty()) break;
    auto err = co_await publish(kj::addRef(*file));
    if (file->lease->era() != era) break;
    if (err == Errno::OK) continue;
    if (tries >= kPublishTries) {
      loseData(*file, "the name server does not take it");
      break;
    }
    co_await backoff.wait();
  }
  signs = nullptr;
  // Without a wait since it was found clean.
  if (file->lease->era() == era) {
    bool pages = file->pages->present();
    dropLease(*file);
    file->lease->giveUp(sequence);
    if (pages) co_await dropForRecall(kj::addRef(*file));
    file->lease->endRecall();
    co_await sendRelease(file->ino, sequence);
  }
  file->lease->endRecall();
  wakeWaiters(*file);
}

Task<void> Client::dropForRecall(kj::Own<File> file) {
  // V6: whatever the times say. To the end if it can be: the answer to a GETATTR that the drop overtakes is forgotten
  // (KernelPages::dropBefore), and then stores past the old end through a mapping would not be written. But a READ or WRITE holds its pages
  // and would itself wait for this recall, so the drop is left alone once one comes (V3). One that is still on its way here
  // cannot be seen: hence the time.
  auto patience = file->pages->idle() ? kDropPatienceMs : kBusyDropPatienceMs;
  auto dropped = file->pages->drop();
  auto comes = kj::Promise<void>(requestComes(kj::addRef(*file)));
  auto late = env_.clock.timer().afterDelay(patience * kj::MILLISECONDS);
  auto ended = dropped.exclusiveJoin(kj::mv(comes)).exclusiveJoin(kj::mv(late));
  co_await kj::mv(ended);
}

Task<void> Client::requestComes(kj::Own<File> file) {
  auto begun = file->pages->begun();
  while (file->pages->begun() == begun) co_await file->pages->next();
}

void Client::wakeWaiters(File& file) {
  // What came during a recall asks for the lease anew.
  if (file.lease->beginAsking()) tasks_.add(acquire(kj::addRef(file)));
}

void Client::dropLease(File& file) {
  file.pages->outdate();  // a block read under this grant is thrown away (G3)
  file.contents.forget();
  file.lease->drop(++leasesDropped_);
}

Task<void> Client::sayReleasing(kj::Own<File> file) {
  for (;;) {
    co_await env_.clock.timer().afterDelay(kRecallSignMs * kj::MILLISECONDS);
    auto ino = file->ino.value;
    auto sequence = file->lease->sequence();
    auto waitsFor = storage_.waitsFor();
    if (waitsFor.empty() && file->lease->used()) waitsFor = "work on the file";
    auto sent = kj::Promise<capnp::Response<schema::Session::ReleasingResults>>(
        names_.ask<schema::Session::ReleasingResults>(
            [ino, sequence, waitsFor](schema::Session::Client& session) {
              auto request = session.releasingRequest();
              request.setIno(ino);
              request.setSequence(sequence);
              request.setWaitsFor(waitsFor.c_str());
              return request;
            }, Order::ANY));
    auto tried = co_await attempt(kj::mv(sent));
    KJ_IF_MAYBE(failure, tried.failure) {
      KJ_LOG(WARNING, "the name server did not take the sign of work on a recall", *failure);
    }
  }
}

Task<void> Client::sendRelease(InodeId ino, uint64_t sequence) {
  bool pinned = inodes_.inUse(ino);
  if (pinned) inodes_.pin(ino);
  // Whatever it says, the lease is not used any more; the name server ignores what is old (G1).
  co_await names_.ask<schema::Session::ReleaseResults>(
      [ino, sequence, pinned](schema::Session::Client& session) {
        auto request = session.releaseRequest();
        auto list = request.initLeases(1);
        list[0].setIno(ino.value);
        list[0].setSequence(sequence);
        list[0].setPinned(pinned);
        return request;
      });
}

std::vector<NameEvents::Claim> Client::claims() {
  std::vector<Claim> result;
  for (auto& [ino, file] : files_) {
    if (file->held()) result.push_back({ino, file->lease->sequence(), inodes_.inUse(ino)});
  }
  for (auto ino : inodes_.pinned()) {
    auto found = files_.find(ino);
    if (found == files_.end() || !found->second->held()) result.push_back({ino, 0, true});
  }
  return result;
}

std::vector<InodeId> Client::stillUsed(std::vector<InodeId> inos) {
  std::vector<InodeId> used;
  std::vector<BlockId> unpublished;
  for (auto ino : inos) {
    bool mine = inodes_.inUse(ino);
    KJ_IF_MAYBE(file, findFile(ino)) {
      bool working = !file->handles.empty() || file->lease->busy() || file->recovering ||
                     !file->publishing.idle() || !file->pages->idle();
      mine = mine || working;
      // Removed, closed and forgotten: the lease alone would keep its space. Nobody can ask for what was not published; the
      // name server takes the lease with this answer.
      if (!mine && file->held()) {
        for (auto index : file->contents.map.dirty()) unpublished.push_back(file->contents.map.blockOf(index));
        for (auto block : file->contents.left) unpublished.push_back(block);
        file->lease->giveUp(file->lease->sequence());
        dropLease(*file);
      }
    }
    if (!mine) {
      names_.owned().removed(ino);
      continue;
    }
    inodes_.pin(ino);
    unpins_.erase(ino);
    used.push_back(ino);
    // Another mount has removed it. The kernel would keep it for as long as it has memory, and so its space.
    KJ_IF_MAYBE(kernel, kernel_.caches) {
      KJ_IF_MAYBE(known, inodes_.nameOf(ino)) tasks_.add(kernel->dropName(known->directory, known->name));
    }
  }
  ranges_.discard(kj::mv(unpublished));
  return used;
}

Task<Errno> Client::ensureRows(kj::Own<File> file, uint64_t first, uint64_t last) {
  // Under the lease: rows of a file too large for the answer to acquire.
  for (auto group = BlockMap::groupOf(first); group <= BlockMap::groupOf(last); ++group) {
    auto from = group * kRowsPerAnswerMax;
    if (file->contents.map.groupKnown(group)) continue;
    if (!file->held()) co_return Errno::IO;
    auto sequence = file->lease->sequence();
    auto cuts = file->contents.map.cuts();
    auto ino = file->ino.value;
    auto answer = co_await names_.ask<schema::Session::RowsResults>(
        [ino, from](schema::Session::Client& session) {
          auto request = session.rowsRequest();
          request.setIno(ino);
          request.setFirst(from);
          request.setCount(kRowsPerAnswerMax);
          return request;
        });
    if (answer.getErr() != Errno::OK) co_return answer.getErr();
    if (file->lease->sequence() != sequence) co_return Errno::IO;
    if (file->contents.map.groupKnown(group)) continue;
    if (file->contents.map.cuts() != cuts) {
      --group;  // asked before a truncation: once more
      continue;
    }
    for (auto row : answer.getRows()) {
      file->contents.map.put(row.getIndex(), {BlockId(row.getBlock()), row.getEnd(), row.getShared()});
    }
    file->contents.map.setKnown(group);
  }
  co_return Errno::OK;
}

Task<void> Client::tick() {
  // Publishes what is due (Y4), gives back what nobody uses, forgets files of no account.
  for (;;) {
    co_await env_.clock.timer().afterDelay(kTickMs * kj::MILLISECONDS);
    auto now = nowMs();
    // What was pinned only for work under way gets no FORGET any more. The name server asks again.
    for (auto ino : std::set(inodes_.pinned())) forget(ino, 0);
    bool tight = files_.size() > options_.memoryBytes / 4 / kBytesPerFile;
    uint32_t drops = 0;
    auto unsavedSinceMs = names_.ahead().oldestMs();
    auto idleMs = tight ? kTightReleaseMs : kIdleReleaseMs;
    for (auto i = files_.begin(); i != files_.end();) {
      auto& file = *i->second;
      if (!file.contents.journal.empty())
        unsavedSinceMs = kj::min(unsavedSinceMs, file.contents.journal.firstMs());
      bool due = file.held() && !file.recovering && file.dirty() &&
                 now >= file.contents.dirtySinceMs + kPublishAfterMs - kPublishEarlyMs;
      if (due && file.publishing.idle()) {
        tasks_.add(publish(kj::addRef(file)).ignoreResult());  // errors are sticky in the file
      }
      bool quiet = !file.recovering && !file.lease->busy() && !file.lease->awaited() &&
                   file.pages->idle() && !file.dirty() && !file.pages->dropping() &&
                   file.publishing.idle() && file.ops.idle();
      if (quiet && file.held() && now >= file.lastUsedMs + idleMs) {
        if (!file.handles.empty() || mayBeMapped(file)) {
          tasks_.add(giveBack(kj::addRef(file)));
        } else {
          // With many others in one call, and its pages stay.
          names_.owned().keep(file.ino, file.lease->sequence());
          dropLease(file);
        }
      } else if (tight && quiet && !file.held() && file.handles.empty() && file.pages->present() && now >= file.lastUsedMs + idleMs &&
                 ++drops <= kDropsPerTick) {
        tasks_.add(file.pages->drop());  // else it has to be known which version they are of
      }
      bool known = inodes_.inUse(file.ino) && file.pages->present();
      bool gone = quiet && !file.held() && file.handles.empty() && !known && !file.isShared() &&
                  !file.errors.unreported() && !(file.errors.any() && inodes_.inUse(file.ino));
      if (gone) {
        written_.erase(file.ino);
        i = files_.erase(i);
      } else {
        ++i;
      }
    }
    locks_.forgetReleasedBefore(unsavedSinceMs);
  }
}

}  // namespace dfs
