#include "fuse-client/meta/op_log.h"

#include "common/posix/command_traits.h"
#include "fuse-client/vfs/wire_forms.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kAheadMs = 50;
constexpr size_t kHurryBytes = 128u << 10;  // of commands that wait: they are sent at once
constexpr size_t kHurryCommands = kOrderedMax / 2;
constexpr size_t kUnsyncedInodesMax =
    16'384;  // then a sync is asked for, so that they can be forgotten

InodeId keyOfLink(schema::Command::Do::Reader what) {
  return what.isLink() ? keyOfNewName(what) : InodeId();
}

}  // namespace

struct OpLog::Entry {
  LoggedCommand logged;
  kj::Own<Session::Request> request;
  kj::Own<MetadataCache::Change> change;
  size_t bytes = 0;
  uint64_t atMs = 0;
  bool hasSucceeded = false;
};

OpLog::OpLog(Session& session, MetadataCache& cache, kj::TaskSet& tasks)
    : session_(session), cache_(cache), tasks_(tasks) {}

OpLog::~OpLog() noexcept(false) = default;

bool OpLog::hasRoom() const {
  return !replaying_ && !isClosed_ && inherited_.empty() && queue_.size() < kOrderedMax &&
         session_.mayRequest();
}

void OpLog::append(LoggedCommand logged, schema::Session::ApplyResults::Reader predicted,
                   const schema::Attr::Reader* source) {
  auto one = kj::heap<Entry>();
  one->logged = kj::mv(logged);
  auto command = one->logged.root();
  if (one->logged.made) ++made_[one->logged.made];
  if (auto name = keyOfLink(command.getDo())) linked_.insert(name);
  one->atMs = session_.clock().bootMs();
  one->request = kj::heap<Session::Request>(session_);
  toWire(one->request->id(), command.initRequest());
  predictVersions(one->logged, &VersionChange::before);
  one->change = cache_.begin(command.asReader(), true);
  cache_.insertPredicted(command.asReader(), predicted, source);
  predictVersions(one->logged, &VersionChange::after);
  one->bytes = command.totalSize().wordCount * sizeof(capnp::word);
  bytes_ += one->bytes;
  record(one->logged);
  queue_.push_back(kj::mv(one));
  session_.noteChange();
  if (bytes_ >= kHurryBytes || queue_.size() >= kHurryCommands) hurry();
  if (!std::exchange(sending_, true)) tasks_.add(sendAll());
}

void OpLog::predictVersions(LoggedCommand& logged, uint64_t VersionChange::*when) {
  if (logged.versions.empty()) {
    auto inos = traitsOf(logged.root().asReader().getDo()).changed();
    for (auto ino : {logged.subject, logged.replaced}) {
      if (ino && std::ranges::count(inos, ino) == 0) inos.push_back(ino);
    }
    logged.versions.reserve(inos.size());
    for (auto ino : inos) logged.versions.push_back({ino});
  }
  for (auto& one : logged.versions) {
    KJ_IF_MAYBE(attr, cache_.peekAttributes(one.ino)) {
      one.*when = versionOf(*attr);
      if (when == &VersionChange::before && one.ino == logged.subject)
        logged.modeBefore = attr->getMode();
    }
  }
}

bool OpLog::takesQueuedLink(schema::Command::Do::Reader what) const {
  auto isQueued = [this](auto& entry) {
    return linked_.contains(keyOfName(entry.directory, entry.name));
  };
  return !linked_.empty() && std::ranges::any_of(traitsOf(what).entries, isQueued);
}

uint64_t OpLog::oldestMs() const {
  return queue_.empty() ? session_.clock().bootMs() : queue_.front()->atMs;
}

// --- sending ---

void OpLog::hurry() {
  hurry_ = !queue_.empty();
  hurried_.wake();
}

void OpLog::commitFollows() {
  if (!session_.leader().publishesMany || lastRoundMs_ > kAheadMs / 4) hurry();
}

kj::Promise<void> OpLog::caughtUp() {
  if (empty()) return kj::READY_NOW;
  hurry();
  auto wait = [](OpLog& self, uint64_t until) -> Task<void> {
    while (self.done_ < until || self.replaying_) co_await self.moved_.next();
  };
  return wait(*this, added_);
}

Task<std::optional<ApplyResponse>> OpLog::caughtUpWith(
    schema::Session::ApplyParams::Reader publish) {
  auto commit = std::make_shared<Commit>(Commit{publish});
  std::erase_if(commits_, [](auto& one) { return one.expired(); });
  if (commits_.size() < kPublishesPerCallMax) commits_.push_back(commit);
  co_await caughtUp();
  // It may have left with the batch after the last that it had to wait for.
  while (commit->isInFlight) co_await moved_.next();
  co_return kj::mv(commit->answer);
}

OpLog::Commits OpLog::takeCommits(schema::Session::ApplyInOrderParams::Builder to) {
  Commits taken;
  size_t bytes = 0;
  for (auto& one : std::exchange(commits_, {})) {
    auto commit = one.lock();
    if (!commit) continue;
    bytes += commit->params.totalSize().wordCount * sizeof(capnp::word);
    if (bytes <= kHurryBytes) taken.push_back(one);
  }
  if (taken.empty()) return taken;
  auto list = to.initPublishes(taken.size());
  for (unsigned i = 0; i < list.size(); ++i) {
    auto commit = taken[i].lock();
    commit->isInFlight = true;
    list.setWithCaveats(i, commit->params);
  }
  return taken;
}

void OpLog::endCommits(const Commits& sent) {
  for (const auto& one : sent) {
    if (auto commit = one.lock()) commit->isInFlight = false;
  }
  if (!sent.empty()) moved_.wake();
}

Task<void> OpLog::sendAll() {
  KJ_DEFER(sending_ = false);
  while (!queue_.empty()) {
    if (!hurry_) {
      auto late = session_.clock().sleep(kAheadMs);
      co_await late.exclusiveJoin(hurried_.next());
    }
    hurry_ = false;
    if (!queue_.empty()) co_await sendSome();
  }
}

Task<void> OpLog::sendSome() {
  auto count = batchMax_ == 0 ? queue_.size() : std::min(queue_.size(), batchMax_);
  hurry_ = count < queue_.size();
  auto era = session_.era();
  bool isRetry = false;
  Commits commits;  // only in the first attempt
  KJ_DEFER(isClosed_ = false; endCommits(commits));
  kj::Promise<capnp::Response<schema::Session::ApplyInOrderResults>> asked =
      session_.ask<schema::Session::ApplyInOrderResults>(
          [this, &count, &isRetry, &commits, era](schema::Session::Client& session) {
            auto request = session.applyInOrderRequest();
            if (era != session_.era()) return request;  // with nothing: they are lost
            if (!isRetry && count == queue_.size()) commits = takeCommits(request);
            isClosed_ = std::exchange(isRetry, true) && session_.restrictions().any();
            if (isClosed_) count = queue_.size();
            request.setKeepTimes(!isClosed_);
            auto list = request.initCommands(static_cast<uint32_t>(count));
            for (uint32_t i = 0; i < count; ++i) {
              queue_[i]->logged.root().setAckedUpTo(session_.answeredUpTo());
              queue_[i]->logged.toWire(list[i]);
            }
            return request;
          });
  auto sentMs = session_.clock().bootMs();
  auto tried = co_await attempt(kj::mv(asked));
  lastRoundMs_ = session_.clock().bootMs() - sentMs;
  if (era != session_.era()) co_return;
  uint64_t index = 0;
  KJ_IF_MAYBE(answer, tried.value) {
    index = answer->getIndex();
    batchMax_ = answer->getBatchMax();
    cache_.changed(answer->getCount());
    if (!answer->getKeep()) cache_.invalidateAll();
    auto worst = answer->getErr();
    auto outcomes = answer->getOutcomes();
    for (auto err : outcomes) worst = err == Errno::OK ? worst : err;
    if (worst != Errno::OK) refused(count, nameOf(worst));
    for (uint32_t i = 0; i < count; ++i) {
      auto err = i < outcomes.size() ? outcomes[i] : answer->getErr();
      takeOutcome(queue_[i]->logged, err, index);
      queue_[i]->hasSucceeded = err == Errno::OK;
    }
    auto replies = answer->getPublished();
    if (replies.size() != 0 && replies.size() == commits.size()) {
      auto parts = splitResponse(kj::mv(*answer), replies);
      for (size_t i = 0; i < parts.size(); ++i) {
        if (auto commit = commits[i].lock()) commit->answer = kj::mv(parts[i]);
      }
    }
  }
  KJ_IF_MAYBE(failure, tried.failure) {
    refused(count, failure->getDescription());
    for (size_t i = 0; i < count; ++i) markLost(queue_[i]->logged);
  }
  answered(count, index);
}

void OpLog::takeOutcome(LoggedCommand& logged, Errno err, uint64_t index) {
  if (err != Errno::OK) return markLost(logged);
  if (index != 0) addUnsynced(index, logged.root(), logged.subject);
}

void OpLog::markLost(LoggedCommand& logged) {
  for (auto& one : logged.versions) unsynced_.markLost(one.ino);
  if (auto name = keyOfNewName(logged.root().getDo())) unsynced_.markLost(name);
}

Task<Errno> OpLog::takeLostName(InodeId directory, std::string name) {
  if (isReplaying()) co_await caughtUp();
  auto err = Errno::OK;
  if (inDoubt()) err = co_await durable();
  co_return unsynced_.takeLost(keyOfName(directory, dataOf(name))) ? Errno::IO : err;
}

void OpLog::nameIsMadeAnew(schema::Command::Do::Reader what) {
  if (auto name = keyOfNewName(what)) unsynced_.forget(name);
}

void OpLog::countLoss() {
  ++losses_;
  hasUnreportedLoss_ = true;
  unsynced_.markLost(kWholeMount);
}

void OpLog::refused(size_t count, kj::StringPtr why) {
  KJ_LOG(ERROR, "the name server refused metadata changes that were already acknowledged", count,
         why);
  // Else they may rest on what a power cut has taken.
  if (!inDoubt() && !hasUnreportedLoss_) contradicted_ += count;
  countLoss();
  cache_.invalidateAll();
}

void OpLog::answered(size_t count, uint64_t index) {
  // A successor must find each command in one of the two places, or in both.
  for (size_t i = 0; i < count; ++i) {
    auto& one = *queue_[i];
    linked_.erase(keyOfLink(one.logged.root().getDo()));
    if (one.hasSucceeded && index != 0) keepAnswered(index, kj::mv(one.logged.command));
  }
  forgetRecords(count);
  for (size_t i = 0; i < count; ++i) {
    auto& one = *queue_.front();
    if (one.logged.made && --made_[one.logged.made] == 0) made_.erase(one.logged.made);
    bytes_ -= one.bytes;
    queue_.pop_front();
  }
  done_ += count;
  moved_.wake();
}

// --- durability ---

void OpLog::noteUnsynced(kj::Own<capnp::MallocMessageBuilder> message,
                         schema::Session::ApplyResults::Reader answer) {
  auto command = message->getRoot<schema::Command>();
  auto subject = answer.getOutcome().getIno();
  addUnsynced(answer.getIndex(), command, InodeId(subject));
  record();
  command.disownPrecondition();
  // What the name server has chosen must be the same if the command is repeated.
  if (command.getDo().isCreate()) command.getDo().getCreate().setIno(subject);
  auto changed = answer.hasAttr() ? answer.getAttr() : answer.getParent();
  toWire(changed.hasCtime() ? fromWire(changed.getCtime()) : session_.clock().wallTime(),
         command.initTime());
  keepAnswered(answer.getIndex(), kj::mv(message));
}

void OpLog::keepAnswered(uint64_t index, kj::Own<capnp::MallocMessageBuilder> command) {
  auto what = command->getRoot<schema::Command>().asReader().getDo();
  if (session_.leader().syncsEverything || traitsOf(what).changed().empty()) return;
  auto at = session_.term();
  at.index = index;
  answered_.add(at, kj::mv(command));
}

void OpLog::confirmSynced(const Moment& upTo) {
  bool hadAny = unsynced_.size() != 0;
  markSynced(upTo);
  if (hadAny) record();
}

void OpLog::markSynced(const Moment& upTo) {
  unsynced_.confirm(upTo);
  answered_.confirm(upTo);
}

kj::Promise<void> OpLog::sendUnsyncedAgain(schema::Session::Client server) {
  if (!answered_.awaitRepeat(session_.term())) {
    answered_.dropInherited();
    return kj::READY_NOW;
  }
  // confirm() finds out about the rest, and reports what is lost (Y14).
  kj::Promise<Moment> sent = answered_.sendAgain(session_.env(), kj::mv(server));
  return sent.then([this](Moment durable) { confirmSynced(durable); });
}

void OpLog::addUnsynced(uint64_t index, schema::Command::Reader command, InodeId subject) {
  auto changed = traitsOf(command.getDo()).changed();
  if (changed.empty()) return;  // access times are not promised
  if (subject) changed.push_back(subject);
  if (auto name = keyOfNewName(command.getDo())) changed.push_back(name);
  auto at = session_.term();
  at.index = index;
  for (auto ino : changed) unsynced_.add(at, ino);
  if (unsynced_.size() >= kUnsyncedInodesMax) syncInBackground();
}

void OpLog::syncInBackground() {
  if (std::exchange(syncsInBackground_, true)) return;
  kj::Promise<Errno> synced = durable();
  tasks_.add(synced.ignoreResult().attach(kj::defer([this]() { syncsInBackground_ = false; })));
}

Task<Errno> OpLog::durable() {
  if (!empty()) co_await caughtUp();
  auto spans = unsynced_.spans();
  if (session_.leader().syncsEverything && !inDoubt()) {
    for (auto& span : spans) markSynced(span.last);
    if (!spans.empty()) record();
    co_return Errno::OK;
  }
  if (spans.empty() && session_.delays()) co_return co_await askSync({});  // for others' changes
  for (auto& span : spans) {
    auto err = co_await confirm(span);
    if (err != Errno::OK) co_return err;
  }
  co_return Errno::OK;
}

Task<Errno> OpLog::askSync(Moment made) {
  auto answer =
      co_await session_.ask<schema::Session::SyncResults>([made](schema::Session::Client& session) {
        auto request = session.syncRequest();
        toWire(made, request.initMade());
        return request;
      });
  co_return answer.getErr();
}

Task<Errno> OpLog::confirm(UnsyncedChanges::Span span) {
  auto err = co_await askSync(span.last);
  KJ_DEFER(record());
  if (!unsynced_.hasTerm(span.last)) co_return Errno::OK;  // Its commands were repeated meanwhile.
  if (err == Errno::OK) markSynced(span.last);
  if (err != Errno::IO) co_return err;
  // The log has lost its tail. A binary search finds where, so that no other change is reported.
  auto kept = span.last;
  kept.index = span.firstIndex - 1;
  for (auto lostIndex = span.last.index; kept.index + 1 < lostIndex;) {
    auto middle = kept;
    middle.index += (lostIndex - kept.index) / 2;
    err = co_await askSync(middle);
    if (err != Errno::OK && err != Errno::IO) co_return err;
    (err == Errno::OK ? kept.index : lostIndex) = middle.index;
  }
  unsynced_.confirm(kept);
  if (unsynced_.loseAfter(kept)) {
    KJ_LOG(ERROR, "unsynced metadata changes of this mount are lost: the name server lost power");
    hasUnreportedLoss_ = true;
  }
  co_return Errno::OK;
}

bool OpLog::takeUnreportedLoss() {
  if (!std::exchange(hasUnreportedLoss_, false)) return false;
  record();
  return true;
}

// --- reconnects ---

void OpLog::addClaims(Claims& claims) const {
  std::erase_if(claims.leases, [this](auto& claim) { return isNew(claim.ino); });
  for (auto& one : queue_) {
    if (one->logged.grant != 0)
      claims.leases.push_back({one->logged.made, one->logged.grant, false, true});
  }
}

void OpLog::sessionEnded(kj::Maybe<Replay> replay) {
  answered_.clear();
  if (!inherited_.empty()) return;  // finishInherited() replays them
  if (!queue_.empty() && replay != nullptr) {
    std::vector<LoggedCommand> commands;
    commands.reserve(queue_.size());
    for (auto& one : queue_) commands.push_back(kj::mv(one->logged));
    tasks_.add(runReplay(kj::mv(KJ_ASSERT_NONNULL(replay)), kj::mv(commands)));
  } else if (!queue_.empty()) {
    KJ_LOG(ERROR, "the last metadata changes are lost with their session", queue_.size());
    countLoss();
    for (auto& one : queue_) markLost(one->logged);
  }
  forgetRecords(queue_.size());
  queue_.clear();
  bytes_ = 0;
  done_ = added_;
  made_.clear();
  linked_.clear();
  commits_.clear();
  moved_.wake();
}

Task<void> OpLog::runReplay(Replay replay, std::vector<LoggedCommand> commands) {
  replaying_ = true;
  cache_.setSuspended(true);
  ReplayResult result;  // if the replay fails, all is lost
  for (auto& logged : commands) {
    for (auto& one : logged.versions) result.lost.insert(one.ino);
  }
  for (auto ino : result.lost) unsynced_.markAtRisk(ino);
  KJ_DEFER(cache_.setSuspended(false));
  KJ_DEFER(endReplay(result));
  result = co_await replay(kj::mv(commands));
  lastReplay_ = result;
}

void OpLog::endReplay(const ReplayResult& result) {
  if (!result.lost.empty()) countLoss();
  for (auto ino : result.lost) unsynced_.markLost(ino);
  unsynced_.endRisk();
  replaying_ = false;
  record();
  moved_.wake();
}

// --- remounts and crashes ---

void OpLog::record(LoggedCommand& logged) {
  recorder_.put<schema::ClientState::QueuedCommand>(RecordKind::COMMAND, added_++,
                                                    [&logged](auto to) { logged.save(to); });
}

void OpLog::record() {
  recorder_.put<schema::ClientState>(RecordKind::OP_LOG, 0, [this](auto to) {
    toWire(unsynced_.oldestSpanEnd(), to.initUnsyncedMetadata());
    to.setHasLostMetadata(hasUnreportedLoss_ || replaying_);  // a replay is not repeated
    if (!inherited_.empty())
      fillNumbers(to.initCrash().initLockedFiles(inheritedLocks_.size()), inheritedLocks_);
  });
}

void OpLog::forgetRecords(size_t count) {
  record();  // what has become of them
  for (size_t i = 0; i < count; ++i) recorder_.erase(RecordKind::COMMAND, done_ + i);
}

void OpLog::addInherited(schema::Session::TakeOverParams::Builder to) {
  auto list = to.initCommands(inherited_.size());
  for (uint32_t i = 0; i < list.size(); ++i) {
    inherited_[i].root().setAckedUpTo(inherited_[0].root().getRequest().getSequence() - 1);
    inherited_[i].toWire(list[i]);
  }
}

void OpLog::inheritedApplied(schema::Session::TakeOverResults::Reader answer) {
  if (inherited_.empty()) return;
  auto outcomes = answer.getOutcomes();
  auto worst = Errno::OK;
  for (auto err : outcomes) worst = err == Errno::OK ? worst : err;
  if (worst != Errno::OK) refused(inherited_.size(), nameOf(worst));
  for (uint32_t i = 0; i < inherited_.size(); ++i)
    takeOutcome(inherited_[i], i < outcomes.size() ? outcomes[i] : Errno::OK, answer.getIndex());
  forgetRecords(inherited_.size());
  inherited_.clear();
  done_ = added_;
  moved_.wake();
}

void OpLog::awaitInherited(Replay replay) {
  if (!inherited_.empty()) tasks_.add(finishInherited(kj::mv(replay)));
}

Task<void> OpLog::finishInherited(Replay replay) {
  co_await session_.whenAttached();
  if (inherited_.empty()) co_return;
  auto count = inherited_.size();
  tasks_.add(runReplay(kj::mv(replay), std::exchange(inherited_, {})));
  forgetRecords(count);
  done_ = added_;
}

void OpLog::recordIn(Recorder recorder) {
  recorder_ = recorder;
  unsynced_.recordIn(recorder);
  answered_.recordIn(recorder);
}

void OpLog::save(schema::ClientState::Builder to) const {
  unsynced_.save(to);
  to.setHasLostMetadata(hasUnreportedLoss_);
}

void OpLog::restore(schema::ClientState::Reader from) {
  unsynced_.restore(from);
  answered_.restore(from.getCrash());
  hasUnreportedLoss_ = from.getHasLostMetadata();
  for (auto saved : from.getCrash().getCommands())
    record(inherited_.emplace_back(LoggedCommand::restore(saved)));
  for (auto ino : from.getCrash().getLockedFiles()) inheritedLocks_.push_back(ino);
  record();
}

}  // namespace dfs
