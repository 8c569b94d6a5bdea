#include "fuse-client/write/writer.h"

#include "common/async/detached.h"
#include "common/posix/inode_rules.h"

namespace dfs {
namespace {

constexpr uint32_t kTogetherBytesMax = 64u << 10;  // of a write that goes with others
constexpr uint64_t kRestMs = 50;  // the kernel sends it at once, if it is given a processor
constexpr uint64_t kRestTickMs = 10;
constexpr uint64_t kRestRunNs = 20'000'000;  // in the kernel, until the rest is sent

bool mayBeSplit(const WriteRequest& request) {
  // The kernel splits a write(2) at the largest request. It also splits a buffered one after a partly written page that it has not
  // cached, which can only be the first page.
  auto bytes = request.data.size();
  bool isLargest = bytes + kernelPageBytes() > kWriteBytesMax;
  if (request.direct) return isLargest;
  return (request.offset + bytes) % kernelPageBytes() == 0 &&
         (isLargest || bytes < kernelPageBytes());
}

}  // namespace

struct Writer::Writing : WriteRequest {
  uint32_t losses = 0;  // of the file, when it was asked
  uint64_t era = 0;     // in which it got its place in the file; 0: not yet
  kj::Own<WriteJournal::Entry> entry =
      {};  // has the data from then on, if this client keeps journals
};

class Writer::Reply : public kj::Refcounted {
  // What a writer is told, once.
 public:
  explicit Reply(kj::Own<kj::PromiseFulfiller<Outcome<uint32_t>>> to) : to_(kj::mv(to)) {}
  bool given() const { return given_; }
  bool awaited() { return to_->isWaiting(); }
  void give(Outcome<uint32_t>&& result) {
    given_ = true;
    to_->fulfill(kj::mv(result));
  }
  void fail(kj::Exception&& e) {
    given_ = true;
    to_->reject(kj::mv(e));
  }

 private:
  kj::Own<kj::PromiseFulfiller<Outcome<uint32_t>>> to_;
  bool given_ = false;
};

Writer::Writer(Env& env, Session& session, KernelCache& kernel, FileTable& files, Flusher& flusher,
               FileLeases& leases, Privileges& privileges, Journals& journals, BlockWriter& blocks,
               kj::TaskSet& tasks)
    : env_(env),
      session_(session),
      kernel_(kernel),
      files_(files),
      flusher_(flusher),
      leases_(leases),
      privileges_(privileges),
      journals_(journals),
      blocks_(blocks),
      tasks_(tasks) {}

kj::Promise<Outcome<uint32_t>> Writer::write(WriteRequest request) {
  auto writing = kj::heap<Writing>(Writing{kj::mv(request)});
  auto pair = kj::newPromiseAndFulfiller<Outcome<uint32_t>>();
  writing->losses = writing->file->losses();
  tasks_.add(run(kj::mv(writing), kj::refcounted<Reply>(kj::mv(pair.fulfiller))));
  return kj::mv(pair.promise);
}

Task<void> Writer::run(kj::Own<Writing> writing, kj::Own<Reply> reply) {
  // Whoever waits for the write finds its error told.
  PendingIo::Request request(writing->file->io(), writing->offset, writing->data.size(),
                             PendingIo::Kind::WRITE);
  files_.noteWriting(*writing->file);
  auto asked = static_cast<uint32_t>(writing->data.size());
  auto era = session_.era();
  kj::Promise<Outcome<uint32_t>> work = perform(*writing, request, *reply);
  auto tried = co_await attempt(kj::mv(work));
  if (tried.failure != nullptr) completeWrite(*writing, 0);
  bool interrupted = false;  // by the end of the session
  bool isWhole = false;
  KJ_IF_MAYBE(result, tried.value) {
    isWhole = result->ok() && **result == asked;
    interrupted = journals_.enabled() && result->err() == Errno::IO &&
                  kj::max(era, writing->era) != session_.era();
  }
  if (!isWhole) files_.recentWrites().forget(writing->file->ino());
  if (interrupted && writing->era != 0 && writing->entry->change.bytes == asked) {
    // It is in the journal, and shares its fate.
    if (reply->given()) co_return;
    co_await writing->file->recovered();
    if (writing->losses == writing->file->losses() && writing->requester.allowsEra(session_.era()))
      tried.value = Outcome<uint32_t>(asked);
  } else if (interrupted && writing->era == 0 && reply->awaited() && !writing->how.fromWriteback) {
    tasks_.add(run(kj::mv(writing), kj::mv(reply)));
    co_return;
  }
  if (!reply->given()) {
    KJ_IF_MAYBE(result, tried.value) reply->give(kj::mv(*result));
    KJ_IF_MAYBE(failure, tried.failure) reply->fail(kj::mv(*failure));
    co_return;
  }
  Errno err = Errno::OK;
  KJ_IF_MAYBE(failure, tried.failure) err = errnoOf(*failure);
  KJ_IF_MAYBE(result, tried.value) {
    err = result->err();
    bool part = result->ok() && **result < asked;
    if (part) err = Errno::IO;
  }
  if (err == Errno::OK) co_return;
  // The kernel's page holds what is nowhere else.
  writing->file->kernel().markStale();
  writing->file->loseData("a write failed after it was answered", err);
}

Task<Outcome<uint32_t>> Writer::perform(Writing& writing, PendingIo::Request& request,
                                        Reply& reply) {
  auto& file = writing.file;
  auto offset = writing.offset;
  auto hurries = files_.window().hurries();
  // A page of the old session: not before it has been dropped (S3).
  if (writing.how.fromWriteback && files_.hasStalePages()) co_return Errno::IO;
  auto got = co_await leases_.exclusive(kj::addRef(*file), writing.how.append);
  if (!got.ok()) co_return got.err();
  auto use = kj::mv(*got);
  request.served();
  kj::Own<FifoLock::Hold> hold;
  if (writing.how.append) {
    // Behind writes that are answered it may go at once, and together with them. Else the end of the file is where nobody else is
    // writing. What waits for a recall comes after the rest of an append.
    bool goesOn = writing.mayEarly && !file->lease().recalled();
    auto which = file->lease().recalled() ? Which::SERVED
                 : goesOn                 ? Which::UNANSWERED
                                          : Which::WRITES;
    co_await file->io().done(which, 0, PendingIo::kNoEnd, request.id());
    hold = co_await (goesOn ? file->ops().shared() : file->lockAlone());
    file->appends().arrived();
  } else {
    // Overlapping ones in order of arrival, also where nobody waits for the earlier one any more (C6).
    auto from = offset;
    // Concurrent ones would each count the same hole against the overdraft (Q5).
    if (writing.how.fromWriteback && file->contents().quota() &&
        file->growthWith(offset, writing.data.size()) != 0)
      from -= offset % file->map().blockBytes();
    co_await file->io().done(Which::WRITES, from, offset + writing.data.size(), request.id());
    hold = co_await file->ops().shared();
  }
  if (!use->good() || !writing.requester.allowsEra(session_.era())) co_return Errno::IO;
  if (writing.losses != file->losses() && !writing.how.fromWriteback) co_return Errno::IO;  // Y11
  if (writing.growth.get() != nullptr) {
    writing.growth->goesOn(*file);
  } else {
    file->countChange();
  }
  auto asked = static_cast<uint32_t>(writing.data.size());
  kj::ArrayPtr<const kj::byte> bytes = writing.data;
  if (writing.how.append) {
    offset = file->io().endBefore(file->map().size(), request.id());
    request.appendsAt(offset, asked);
  }
  if (writing.how.fromWriteback) {
    // V2: pages of a mapping never extend the file; an earlier write may be about to.
    if (offset + bytes.size() > file->map().size()) {
      co_await file->io().done(Which::EARLY, offset, PendingIo::kNoEnd, request.id());
      if (!use->good()) co_return Errno::IO;
    }
    if (offset >= file->map().size()) co_return asked;
    bytes = bytes.slice(0, kj::min(bytes.size(), file->map().size() - offset));
  }
  if (offset >= kFileBytesMax) co_return Errno::TOO_LARGE;
  bytes = bytes.slice(0, kj::min(bytes.size(), kFileBytesMax - offset));

  Outcome<QuotaCharge> charge = QuotaCharge();
  if (file->contents().quota() && !writing.how.acknowledged) {
    charge =
        co_await blocks_.charge(kj::addRef(*file), offset, bytes.size(), writing.how.fromWriteback);
    if (!use->good()) co_return Errno::IO;
    if (charge.err() == Errno::QUOTA && writing.how.fromWriteback) {
      file->kernel().markStale();
      file->loseData("pages of a shared mapping do not fit into the quota", Errno::QUOTA);
    }
    if (!charge.ok()) co_return charge.err();
  }
  KJ_IF_MAYBE(caller, writing.requester.unprivileged) {
    if ((file->ownership().mode & kSetIdBits) != 0) {
      auto err = co_await privileges_.dropSetId(kj::addRef(*file), *caller, *use);
      if (err != Errno::OK) co_return err;
    }
  }
  if (!file->lacksCapability()) {
    auto err = co_await privileges_.dropCapability(kj::addRef(*file), *use);
    if (err != Errno::OK) co_return err;
  }
  auto end = file->io().endBefore(file->map().size(), request.id());
  if (offset > end) {
    co_await file->kernel().zeroTail(end, offset);
    if (!use->good()) co_return Errno::IO;
  }
  if (writing.how.append && mayBeSplit(writing)) {
    // Before it is answered, early perhaps.
    tasks_.add(awaitRest(file->lease().use(), kj::addRef(*file), request.id(), writing.how.tid));
  }
  if (!use->good()) co_return Errno::IO;
  files_.noteModified(*file, writing.how.append);
  if (files_.hasKernel())
    files_.recentWrites().add(*file, file->io().endBefore(file->map().size(), request.id()), offset,
                              bytes);
  if (writing.how.durable) file->markSynced();
  writing.era = session_.era();
  if (journals_.enabled()) {
    writing.entry =
        journals_.add(*file, {FileChange::Kind::WRITE, offset, static_cast<uint32_t>(bytes.size()),
                              kj::mv(writing.data)});
  }
  bool throttled = journals_.overBudget();
  kj::Maybe<kj::Own<WriteWindow::Place>> place;
  if (writing.mayEarly && !throttled && bytes.size() == asked &&
      blocks_.roomFor(*file, offset, asked)) {
    place = kj::heap<WriteWindow::Place>(files_.window(), asked,
                                         [&request, &reply, asked, tid = writing.how.tid]() {
                                           request.answeredEarly(tid);
                                           reply.give(asked);
                                         });
  }
  bool waits = !file->lease().recalled() && place != nullptr && session_.delays() &&
               asked <= kTogetherBytesMax;
  if (!reply.given()) hurries = WriteWindow::kHurried;
  kj::Own<File::SyncExpected> syncFollows;
  if (writing.how.durable) syncFollows = kj::heap<File::SyncExpected>(*file);
  auto done = waits ? co_await writeBatched(kj::addRef(*file), offset, bytes, hurries)
                    : co_await blocks_.write(kj::addRef(*file), offset, bytes, *use);
  if (!use->good()) co_return Errno::IO;
  completeWrite(writing, done.ok() ? *done : 0);
  if (!done.ok()) co_return done.err();
  files_.noteCharged(*file, kj::mv(*charge));
  hold = nullptr;
  if (throttled) {
    auto turn = co_await file->publishing().alone();  // a publish that is under way may free enough
  }
  if (writing.how.durable || (throttled && journals_.overBudget())) {
    if (!use->good()) co_return Errno::IO;
    bool inPlace = writing.how.durable && writing.how.dataOnly && !throttled &&
                   flusher_.mayLeaveMetadata(*file);
    kj::Promise<Errno> saving =
        inPlace ? flusher_.saveInPlace(kj::addRef(*file)) : flusher_.publish(kj::addRef(*file));
    auto saved = co_await kj::mv(saving);
    if (!use->good()) co_return Errno::IO;
    if (saved != Errno::OK) co_return saved;
  }
  bool cut = writing.how.fromWriteback && *done == bytes.size();
  if (cut) co_return asked;  // what lies past the end is no part of the file
  co_return *done;
}

void Writer::completeWrite(Writing& writing, uint32_t bytes) {
  if (writing.entry.get() == nullptr || writing.era != session_.era() || !writing.file->held())
    return;
  writing.entry->change.bytes = bytes;
  writing.file->contents().journal().complete(*writing.entry);
  files_.noteWritten(*writing.file);  // so that a publish follows and trims it
}

Task<Outcome<uint32_t>> Writer::writeBatched(kj::Own<File> file, uint64_t offset,
                                             kj::ArrayPtr<const kj::byte> bytes, uint64_t hurries) {
  auto& last = batches_[file->ino()];
  bool goesOn = last.get() != nullptr && last->offset + last->data.size() == offset &&
                last->data.size() + bytes.size() <= kWriteBytesMax;
  if (!goesOn) last = kj::refcounted<Batch>(offset);
  auto all = kj::addRef(*last);
  auto before = all->data.size();
  all->data.addAll(bytes);
  if (!goesOn) {
    // Detached, for it holds what holds the promise.
    all->written =
        detached(tasks_,
                 kj::Promise<Outcome<uint32_t>>(sendBatch(kj::mv(file), kj::addRef(*all), hurries)))
            .fork();
  }
  auto written = co_await all->written.addBranch();
  if (!written.ok()) co_return written.err();
  if (*written <= before) co_return Errno::IO;
  co_return static_cast<uint32_t>(kj::min(*written - before, bytes.size()));
}

Task<Outcome<uint32_t>> Writer::sendBatch(kj::Own<File> file, kj::Own<Batch> all,
                                          uint64_t hurries) {
  LeaseUse use(file->lease());
  co_await files_.window().departure(hurries);
  // While the one before it is on its way, what goes on where this ends still joins it.
  auto isOpen = [&]() {
    auto open = batches_.find(file->ino());
    return open != batches_.end() && open->second.get() == all.get();
  };
  if (isOpen()) co_await file->blockLock(all->offset / file->map().blockBytes()).alone();
  if (isOpen()) batches_.erase(file->ino());
  auto written = co_await blocks_.write(kj::mv(file), all->offset, all->data, use);
  co_return kj::mv(written);
}

Task<void> Writer::awaitRest(kj::Own<LeaseUse> use, kj::Own<File> file, uint64_t request,
                             int32_t tid) {
  // The kernel ends a WRITE where a page ends that it does not have: what a program has appended in one
  // call may come in two, and nobody's bytes belong in between (O_APPEND is atomic).
  auto seen = file->appends().count();
  auto expected = file->appends().expectRest();
  auto next = [&file]() { return file->lease().next().exclusiveJoin(file->io().next()); };
  while (!file->io().isAnswered(request) && use->good()) co_await next();
  uint64_t ranNs = 0;
  KJ_IF_MAYBE(callers, kernel_.callers()) {
    KJ_IF_MAYBE(state, callers->thread(tid)) ranNs = state->ranNs;
  }
  auto from = env_.clock.bootMs();
  auto until = from + kRestMs;
  while (env_.clock.bootMs() < until && file->appends().count() == seen && use->good()) {
    auto late = env_.clock.timer().afterDelay((until - env_.clock.bootMs()) * kj::MILLISECONDS);
    co_await late.exclusiveJoin(file->lease().next()).exclusiveJoin(file->appends().next());
    // On a busy machine it may not have had a processor yet.
    if (env_.clock.bootMs() >= until && env_.clock.bootMs() < from + Appends::kRestsMsMax &&
        mayBeInCall(tid, ranNs)) {
      until = env_.clock.bootMs() + kRestTickMs;
    }
  }
}

bool Writer::mayBeInCall(int32_t tid, uint64_t ranNs) {
  KJ_IF_MAYBE(callers, kernel_.callers()) {
    auto state = callers->thread(tid);
    KJ_IF_MAYBE(s, state) return s->ready && s->ranNs < ranNs + kRestRunNs;
  }
  return false;
}

}  // namespace dfs
