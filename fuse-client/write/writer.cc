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
    if (write.mode.mayReplyEarly()) return {Which::UNANSWERED, Mode::SHARED};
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
  const uint64_t firstEra;
  const uint32_t asked = static_cast<uint32_t>(data.size());
  const uint32_t losses = file->losses();  // when it arrived
  bool isRetry = false;
  // When this attempt began: the session's era, and counters of the file and of the WriteWindow.
  uint64_t era = 0, suspensions = 0, hurries = 0;
  kj::Own<WriteJournal::Entry> entry = {};  // It has the data once the write is accepted.
  bool isWhole = true;                      // The entry has all that the write was to do.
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
  auto writing = kj::heap<Writing>(Writing{kj::mv(request), session_.era()});
  auto pair = kj::newPromiseAndFulfiller<Outcome<uint32_t>>();
  tasks_.add(run(kj::mv(writing), kj::refcounted<Reply>(kj::mv(pair.fulfiller))));
  return kj::mv(pair.promise);
}

Task<void> Writer::run(kj::Own<Writing> writing, kj::Own<Reply> reply) {
  // Whoever waits for the write finds its error told.
  PendingIo::Request request(writing->file->io(), writing->offset, writing->data.size(),
                             PendingIo::Kind::WRITE, &writing->mode);
  auto& file = *writing->file;
  files_.noteWriting(file);
  Outcome<uint32_t> result = Errno::IO;
  kj::Maybe<kj::Exception> failure;
  bool isInterrupted = false;
  do {
    // Until the journal has it, an interrupted write starts again. It keeps its place in the order (C6).
    kj::Promise<Outcome<uint32_t>> work = perform(*writing, request, *reply);
    auto tried = co_await attempt(kj::mv(work));
    failure = kj::mv(tried.failure);
    KJ_IF_MAYBE(value, tried.value) result = kj::mv(*value);
    KJ_IF_MAYBE(e, failure) result = errnoOf(*e);
    isInterrupted = !result.ok() && wasInterrupted(*writing);
    writing->isRetry = true;
    request.served(false);
  } while (isInterrupted && writing->entry.get() == nullptr && reply->awaited());

  bool isWhole = result.ok() && *result == writing->asked;
  if (!isWhole) files_.recentWrites().forget(file.ino());
  if (isInterrupted && writing->entry.get() != nullptr && writing->isWhole) {
    // It is in the journal, and shares its fate.
    if (reply->given()) co_return;
    co_await file.recovered();
    failure = nullptr;
    result = writing->asked;
    if (!writing->requester.allowsEra(session_.era()) && !writing->how.fromWriteback)
      result = Errno::IO;
    if (writing->losses != file.losses()) result = file.lastLoss();
  }
  if (reply->given()) {
    auto err = result.ok() ? Errno::IO : result.err();
    if (!isWhole) loseCachedWrite(file, "a write failed after it was answered", err);
  } else KJ_IF_MAYBE(e, failure) {
    reply->fail(kj::mv(*e));
  } else {
    reply->give(kj::mv(result));
  }
}

bool Writer::wasInterrupted(Writing& writing) const {
  return journals_.enabled() && (writing.era != session_.era() ||
                                 writing.suspensions != writing.file->lease().suspensions());
}

bool Writer::hasStalePages(Writing& writing) const {
  return writing.how.fromWriteback &&
         (writing.file->hasStalePages() || writing.firstEra != session_.era());
}

Task<Outcome<uint32_t>> Writer::perform(Writing& writing, PendingIo::Request& request,
                                        Reply& reply) {
  // A step that has nothing to do is skipped here, since each co_await costs a turn of the loop.
  auto& file = *writing.file;
  const auto& how = writing.how;
  auto endOfFile = [&]() { return file.io().endBefore(file.map().size(), request.id()); };
  writing.hurries = files_.window().hurries();
  writing.era = session_.era();
  writing.suspensions = file.lease().suspensions();
  if (hasStalePages(writing)) {
    auto err = journals_.addStalePages(file, writing.offset, kj::mv(writing.data));
    co_return err == Errno::OK ? Outcome<uint32_t>(writing.asked) : err;
  }

  // Take the lease, wait for earlier writes, and lock.
  using Use = FileLeases::Use;
  auto acquiring =
      leases_.acquire(file, writing.isRetry ? Use::RETRY : (how.append ? Use::APPEND : Use::NEW));
  if (how.fromWriteback) {
    acquiring = acquiring.exclusiveJoin(
        file.whenPagesGoStale().then([]() { return Outcome<LeasedFile>(Errno::IO); }));
  }
  auto acquired = co_await kj::mv(acquiring);
  if (!acquired.ok()) co_return acquired.err();
  if (hasStalePages(writing)) co_return Errno::IO;
  auto& leased = *acquired;
  request.served();
  auto order = orderOf(file, writing);
  kj::Promise<void> earlier = file.io().done(order.after, order.from, order.end, request.id());
  if (file.io().anyBefore(request.id()))
    earlier = earlier.exclusiveJoin(file.lease().whenSuspended());  // S8: lock() then fails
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

  extent = accept(leased, writing, extent, request.id());
  co_return co_await store(leased, writing, extent, kj::mv(*charge), request, reply);
}

Writer::Extent Writer::accept(LeasedFile& leased, Writing& writing, Extent extent,
                              uint64_t request) {
  auto& file = leased.file();
  if (writing.how.append && SplitAppends::mayBeSplit(writing.offset, writing.asked, writing.direct))
    splitAppends_.expectRest(leased, request, writing.how.tid);
  leased.updateMtime(writing.how.append);
  std::optional<Contents::Author> author;
  KJ_IF_MAYBE(caller, writing.requester.unprivileged) author = {caller->uid, caller->gid};
  leased.writtenBy(author);
  if (files_.hasKernel()) {
    auto end = file.io().endBefore(file.map().size(), request);
    files_.recentWrites().add(file, end, extent.offset, extent.bytes);
  }
  if (writing.mode.isDurable()) file.markSynced();
  writing.era = session_.era();
  writing.suspensions = file.lease().suspensions();
  if (!journals_.enabled()) return extent;
  auto size = static_cast<uint32_t>(extent.bytes.size());
  writing.isWhole = size == writing.asked || writing.how.fromWriteback;
  writing.entry =
      journals_.add(leased, {FileChange::Kind::WRITE, extent.offset, size, kj::mv(writing.data)});
  return {extent.offset, writing.entry->change().data.slice(0, size)};
}

void Writer::endInJournal(LeasedFile& leased, Writing& writing, uint32_t stored, bool isAnswered) {
  // After an interruption the entry stays as it is, for the replay.
  if (writing.entry.get() == nullptr || !leased.valid()) return;
  if (stored < writing.entry->change().bytes) {
    if (isAnswered) return leased.interrupt();
    writing.isWhole = false;
    writing.entry->shorten(stored);
  }
  leased.completeInJournal(*writing.entry);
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
  auto tried = co_await attempt(
      leased.wait(blocks_.write(leased, extent.offset, extent.bytes, mode, hurries)));
  auto done = kj::mv(tried.value).orDefault(Errno::IO);
  endInJournal(leased, writing, done.ok() ? *done : 0, reply.given());
  KJ_IF_MAYBE(e, tried.failure) kj::throwFatalException(kj::mv(*e));
  if (!done.ok()) co_return done.err();
  if (!leased.valid()) co_return Errno::IO;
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
