#include "fuse-client/write/writer.h"

namespace dfs {
namespace {

constexpr size_t kChargedRunsMax = 256;  // of early writes under a quota: each charge looks at all

struct WriteOrder {
  // The earlier writes that a write waits for, and the lock that it takes then.
  PendingIo::Which after;
  LeasedFile::Mode mode;
  uint64_t from = 0, end = PendingIo::kNoEnd;
};

WriteOrder orderOf(File& file, const WriteRequest& write) {
  using Which = PendingIo::Which;
  using Mode = LeasedFile::Mode;
  if (write.how.append) {
    // Writes that wait for the end of a recall come after the second half of a split append.
    if (file.lease().recalled()) return {Which::SERVED, Mode::EXCLUSIVE};
    // The end of the file is known once all earlier writes are answered, so it can be batched with them.
    // But those from before a rollback will fail, and must leave no gap.
    if (write.mode.mayReplyEarly() && !file.hasRolledBackIo())
      return {Which::UNANSWERED, Mode::SHARED};
    return {Which::WRITES, Mode::EXCLUSIVE};
  }
  // Overlapping writes go in order of arrival, even if the earlier one's caller has gone (C6).
  auto from = write.offset;
  // Concurrent ones would each count the same hole against the overdraft (Q5).
  if (write.how.fromWriteback && file.contents().quota() &&
      file.growthWith(write.offset, write.data.size()) != 0)
    from -= write.offset % file.map().blockBytes();
  return {Which::WRITES, Mode::SHARED, from, write.offset + write.data.size()};
}

void loseCachedWrite(File& file, kj::StringPtr why, Errno err) {
  file.kernel().markStale();  // its pages hold data that is stored nowhere
  file.loseData(why, err);
}

}  // namespace

struct Writer::Writing : WriteRequest {
  const uint32_t asked = static_cast<uint32_t>(data.size());
  const uint32_t losses = file->losses();   // when it arrived
  uint64_t hurries = 0;                     // of the WriteWindow, when this attempt began
  uint64_t era = 0;                         // in which it was accepted; 0: not yet
  std::optional<uint64_t> suspensions = {};  // of the file, when this attempt got the lease
  kj::Own<WriteJournal::Entry> entry = {};  // has the data from then on, if there are journals

  bool wasSuspended() {
    return suspensions.value_or(file->lease().suspensions()) != file->lease().suspensions();
  }

  void complete(LeasedFile& leased, uint32_t bytes) {
    // After the end of its session the entry stays whole, for the next one to replay.
    if (entry.get() == nullptr || !leased.valid()) return;
    entry->change.bytes = bytes;
    leased.completeInJournal(*entry);
  }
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

Writer::Writer(Session& session, FileTable& files, FileLeases& leases, Privileges& privileges,
               Journals& journals, BlockWriter& blocks, SplitAppends& splitAppends,
               kj::TaskSet& tasks)
    : session_(session),
      files_(files),
      leases_(leases),
      privileges_(privileges),
      journals_(journals),
      blocks_(blocks),
      splitAppends_(splitAppends),
      tasks_(tasks) {}

kj::Promise<Outcome<uint32_t>> Writer::write(WriteRequest request) {
  auto writing = kj::heap<Writing>(Writing{kj::mv(request)});
  auto pair = kj::newPromiseAndFulfiller<Outcome<uint32_t>>();
  tasks_.add(run(kj::mv(writing), kj::refcounted<Reply>(kj::mv(pair.fulfiller))));
  return kj::mv(pair.promise);
}

Task<void> Writer::run(kj::Own<Writing> writing, kj::Own<Reply> reply) {
  // Whoever waits for the write finds its error told.
  PendingIo::Request request(writing->file->io(), writing->offset, writing->data.size(),
                             PendingIo::Kind::WRITE, &writing->mode);
  files_.noteWriting(*writing->file);
  auto asked = writing->asked;
  auto era = session_.era();
  kj::Promise<Outcome<uint32_t>> work = perform(*writing, request, *reply);
  auto tried = co_await attempt(kj::mv(work));
  auto awaitsReplay = [&]() {
    // Then no later write has the lease, so this one can keep its place in their order (C6).
    auto& file = *writing->file;
    return writing->era == 0 && era == session_.era() && writing->wasSuspended() &&
           (file.lease().isSuspended() || file.recovering()) && reply->awaited() &&
           tried.value.orDefault(Outcome<uint32_t>(0)).err() == Errno::IO;
  };
  while (awaitsReplay()) {
    request.served(false);
    work = perform(*writing, request, *reply);
    tried = co_await attempt(kj::mv(work));
  }
  bool isSuspended = writing->wasSuspended();
  if (tried.failure != nullptr && writing->era == session_.era() && writing->file->held() &&
      !isSuspended) {
    auto leased = leases_.guard(*writing->file, writing->file->lease().use());
    writing->complete(leased, 0);
  }
  bool hasEnded = kj::max(era, writing->era) != session_.era();
  bool interrupted = false;  // by the end of the session, or a suspension
  bool isWhole = false;
  KJ_IF_MAYBE(result, tried.value) {
    isWhole = result->ok() && **result == asked;
    interrupted = journals_.enabled() && result->err() == Errno::IO && (hasEnded || isSuspended);
  }
  if (!isWhole) files_.recentWrites().forget(writing->file->ino());
  if (interrupted && writing->era != 0 && writing->entry->change.bytes == asked) {
    // It is in the journal, and shares its fate.
    if (reply->given()) co_return;
    co_await writing->file->recovered();
    if (writing->losses == writing->file->losses() && writing->requester.allowsEra(session_.era()))
      tried.value = Outcome<uint32_t>(asked);
  } else if (interrupted && writing->era == 0 && reply->awaited() &&
             !(writing->how.fromWriteback && hasEnded)) {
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
  loseCachedWrite(*writing->file, "a write failed after it was answered", err);
}

Task<Outcome<uint32_t>> Writer::perform(Writing& writing, PendingIo::Request& request,
                                        Reply& reply) {
  // A step that has nothing to do is skipped here, since each co_await costs a turn of the loop.
  auto& file = *writing.file;
  const auto& how = writing.how;
  auto endOfFile = [&]() { return file.io().endBefore(file.map().size(), request.id()); };
  writing.hurries = files_.window().hurries();
  writing.suspensions.reset();
  if (how.fromWriteback && files_.hasStalePages()) co_return Errno::IO;  // an ended session's (S3)

  // Take the lease, wait for earlier writes, and lock.
  auto acquired = co_await leases_.acquire(file, how.append);
  if (!acquired.ok()) co_return acquired.err();
  auto& leased = *acquired;
  writing.suspensions = file.lease().suspensions();
  request.served();
  auto order = orderOf(file, writing);
  kj::Promise<void> earlier = file.io().done(order.after, order.from, order.end, request.id());
  if (file.io().anyBefore(request.id()))
    earlier = earlier.exclusiveJoin(file.lease().whenSuspended());  // G17: lock() then fails
  co_await kj::mv(earlier);
  auto err = co_await leased.lock(order.mode, writing.requester.onlyEra);
  if (how.append) file.appends().arrived();
  if (err != Errno::OK) co_return err;
  if (writing.losses != file.losses() && !how.fromWriteback) co_return Errno::IO;  // Y11
  leased.beginChange(writing.growth.get());

  // Find the range. Pages of a mapping never extend the file, but an earlier write may be about to (V2).
  auto offset = how.append ? endOfFile() : writing.offset;
  if (how.append) request.appendsAt(offset, writing.asked);
  if (how.fromWriteback && offset + writing.asked > file.map().size())
    err =
        co_await leased.wait(file.io().done(Which::EARLY, offset, PendingIo::kNoEnd, request.id()));
  if (err != Errno::OK) co_return err;
  uint64_t limit = how.fromWriteback ? file.map().size() : kFileBytesMax;
  if (offset >= limit)
    co_return how.fromWriteback ? Outcome<uint32_t>(writing.asked) : Errno::TOO_LARGE;
  Extent extent{offset, writing.data.slice(0, std::min<uint64_t>(writing.asked, limit - offset))};

  // Reserve quota, drop privileges, and zero the gap before the range.
  Outcome<QuotaCharge> charge = QuotaCharge();
  if (file.contents().quota() && !how.acknowledged)
    charge = co_await leased.wait(
        blocks_.charge(leased, offset, extent.bytes.size(), how.fromWriteback));
  err = charge.err();
  if (err == Errno::QUOTA && how.fromWriteback)
    loseCachedWrite(file, "pages of a shared mapping do not fit into the quota", err);
  if (err == Errno::OK && Privileges::mustDropSetId(file, writing.requester))
    err = co_await leased.wait(privileges_.dropSetId(leased, writing.requester));
  if (err == Errno::OK && !file.lacksCapability())
    err = co_await leased.wait(privileges_.dropCapability(leased));
  if (err == Errno::OK && offset > endOfFile()) err = co_await leased.zeroGap(endOfFile(), offset);
  if (err != Errno::OK) co_return err;

  accept(leased, writing, extent, request.id());
  co_return co_await store(leased, writing, extent, kj::mv(*charge), request, reply);
}

void Writer::accept(LeasedFile& leased, Writing& writing, Extent extent, uint64_t request) {
  auto& file = leased.file();
  if (writing.how.append && SplitAppends::mayBeSplit(writing.offset, writing.asked, writing.direct))
    splitAppends_.expectRest(leased, request, writing.how.tid);
  leased.updateMtime(writing.how.append);
  if (files_.hasKernel()) {
    auto end = file.io().endBefore(file.map().size(), request);
    files_.recentWrites().add(file, end, extent.offset, extent.bytes);
  }
  if (writing.mode.isDurable()) file.markSynced();
  writing.era = session_.era();
  if (!journals_.enabled()) return;
  auto size = static_cast<uint32_t>(extent.bytes.size());
  writing.entry =
      journals_.add(leased, {FileChange::Kind::WRITE, extent.offset, size, kj::mv(writing.data)});
}

Task<Outcome<uint32_t>> Writer::store(LeasedFile& leased, Writing& writing, Extent extent,
                                      QuotaCharge charge, PendingIo::Request& request,
                                      Reply& reply) {
  auto& file = leased.file();
  const auto& mode = writing.mode;
  bool throttled = journals_.overBudget();
  bool scattered = file.contents().quota() && file.io().earlyRuns() >= kChargedRunsMax;
  if (scattered) files_.window().hurry();
  bool early = mode.mayReplyEarly() && !throttled && !scattered &&
               extent.bytes.size() == writing.asked &&
               blocks_.roomFor(file, extent.offset, writing.asked);
  kj::Maybe<WriteWindow::Place> place;
  if (early) {
    WriteWindow::Block block(file.ino(), extent.offset / file.map().blockBytes());
    place.emplace(files_.window(), block, writing.asked, [&request, &reply, &writing]() {
      request.answeredEarly(writing.how.tid);
      reply.give(writing.asked);
    });
  }

  bool deferred = reply.given() && !file.lease().recalled() && session_.delays() &&
                  (writing.asked <= kSmallWriteBytes ||
                   blocks_.awaitsSize(file, extent.offset + writing.asked));
  auto hurries = deferred ? writing.hurries : WriteWindow::kHurried;
  auto done =
      co_await leased.wait(blocks_.write(leased, extent.offset, extent.bytes, mode, hurries));
  writing.complete(leased, done.ok() ? *done : 0);
  if (!done.ok()) co_return done.err();
  leased.addCharge(kj::mv(charge));
  leased.unlock();

  if (throttled) {
    co_await leased.lockCommits();  // a running commit may free enough journal memory
    leased.unlock();
  }
  if (mode.isDurable() || (throttled && journals_.overBudget())) {
    auto err = co_await leased.sync(mode.reply == WriteMode::Reply::AFTER_FDATASYNC && !throttled);
    if (err != Errno::OK) co_return err;
  }
  // What a mapping's last page holds past the end of the file counts as written.
  if (writing.how.fromWriteback && *done == extent.bytes.size()) co_return writing.asked;
  co_return *done;
}

}  // namespace dfs
