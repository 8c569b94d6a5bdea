#include "fuse-client/meta/op_log.h"

#include "common/posix/touched.h"

namespace dfs {
namespace {

constexpr uint64_t kAheadMs = 50;
constexpr size_t kHurryBytes = 128u << 10;  // of commands that wait: they are sent at once
constexpr size_t kHurryCommands = kOrderedMax / 2;

}  // namespace

struct OpLog::Entry {
  LoggedCommand logged;
  kj::Own<Session::Request> request;
  kj::Own<MetadataCache::Change> change;
  size_t bytes = 0;
  uint64_t atMs = 0;

  schema::Command::Builder root() { return logged.command->getRoot<schema::Command>(); }
};

OpLog::OpLog(Session& session, MetadataCache& cache, kj::TaskSet& tasks)
    : session_(session), cache_(cache), tasks_(tasks) {}

OpLog::~OpLog() noexcept(false) = default;

bool OpLog::hasRoom() const {
  return !replaying_ && queue_.size() < kOrderedMax && session_.mayRequest();
}

void OpLog::append(LoggedCommand logged, schema::Session::ApplyResults::Reader predicted,
                   const schema::Attr::Reader* source) {
  auto one = kj::heap<Entry>();
  one->logged = kj::mv(logged);
  auto command = one->root();
  if (one->logged.made) ++made_[one->logged.made];
  one->atMs = session_.clock().bootMs();
  one->request = kj::heap<Session::Request>(session_);
  toWire(one->request->id(), command.initRequest());
  one->change = cache_.begin(command.asReader(), true);
  cache_.insertPredicted(command.asReader(), predicted, source);
  one->bytes = command.totalSize().wordCount * sizeof(capnp::word);
  bytes_ += one->bytes;
  recorder_.put<schema::ClientState::QueuedCommand>(RecordKind::COMMAND, added_, [&](auto to) {
    to.setCommand(command.asReader());
    to.setSubject(one->logged.subject.value);
    to.setMode(one->logged.mode);
    to.setReplaced(one->logged.replaced.value);
  });
  ++added_;
  queue_.push_back(kj::mv(one));
  if (bytes_ >= kHurryBytes || queue_.size() >= kHurryCommands) hurry();
  if (!std::exchange(sending_, true)) tasks_.add(sendAll());
}

uint64_t OpLog::oldestMs() const {
  return queue_.empty() ? session_.clock().bootMs() : queue_.front()->atMs;
}

// --- sending ---

void OpLog::hurry() {
  hurry_ = !queue_.empty();
  hurried_.wake();
}

kj::Promise<void> OpLog::caughtUp() {
  if (empty()) return kj::READY_NOW;
  hurry();
  auto wait = [](OpLog& self, uint64_t until) -> Task<void> {
    while (self.done_ < until || self.replaying_) co_await self.moved_.next();
  };
  return wait(*this, added_);
}

Task<void> OpLog::sendAll() {
  KJ_DEFER(sending_ = false);
  while (!queue_.empty()) {
    if (!hurry_) {
      auto late = session_.clock().timer().afterDelay(kAheadMs * kj::MILLISECONDS);
      co_await late.exclusiveJoin(hurried_.next());
    }
    hurry_ = false;
    if (!queue_.empty()) co_await sendSome();
  }
}

Task<void> OpLog::sendSome() {
  auto count = queue_.size();
  auto era = session_.era();
  kj::Promise<capnp::Response<schema::Session::ApplyInOrderResults>> asked =
      session_.ask<schema::Session::ApplyInOrderResults>(
          [this, count, era](schema::Session::Client& session) {
            auto request = session.applyInOrderRequest();
            if (era != session_.era()) return request;  // with nothing: they are lost
            auto list = request.initCommands(static_cast<uint32_t>(count));
            for (uint32_t i = 0; i < count; ++i) {
              auto& one = *queue_[i];
              one.root().setAckedUpTo(session_.answeredUpTo());
              list[i].setCommand(one.root().asReader());
              list[i].setGrant(one.logged.grant);
            }
            return request;
          });
  auto tried = co_await attempt(kj::mv(asked));
  if (era != session_.era()) co_return;
  KJ_IF_MAYBE(answer, tried.value) {
    cache_.changed(answer->getCount());
    if (answer->getIndex() != 0) noteUnsynced(answer->getIndex());
    if (!answer->getKeep()) cache_.invalidateAll();
    auto worst = answer->getErr();
    for (auto err : answer->getOutcomes()) worst = err == Errno::OK ? worst : err;
    if (worst != Errno::OK) refused(count, nameOf(worst));
  }
  KJ_IF_MAYBE(failure, tried.failure) refused(count, failure->getDescription());
  answered(count);
}

void OpLog::refused(size_t count, kj::StringPtr why) {
  KJ_LOG(ERROR, "the name server refused metadata changes that were already acknowledged", count,
         why);
  ++losses_;
  if (!inDoubt()) contradicted_ += count;  // else they rest on what a power cut has taken
  cache_.invalidateAll();
}

void OpLog::answered(size_t count) {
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

void OpLog::noteUnsynced(uint64_t index) {
  unsynced_ = session_.term();
  unsynced_.index = index;
  unsyncedConnection_ = session_.connection();
  record();
}

Task<Errno> OpLog::durable() {
  if (!session_.delays()) co_return Errno::OK;
  auto made = unsynced_;
  auto answer =
      co_await askAfter<schema::Session::SyncResults>([made](schema::Session::Client& session) {
        auto request = session.syncRequest();
        toWire(made, request.initMade());
        return request;
      });
  if (answer.getErr() == Errno::IO) {
    KJ_LOG(ERROR, "unsynced metadata changes of this mount are lost: the name server lost power");
  }
  KJ_DEFER(record());
  if (unsynced_ == made) unsynced_ = Moment();
  if (std::exchange(lossesReported_, losses_) != losses_) co_return Errno::IO;
  co_return answer.getErr();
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
  if (!queue_.empty() && replay != nullptr) {
    std::vector<LoggedCommand> commands;
    commands.reserve(queue_.size());
    for (auto& one : queue_) commands.push_back(kj::mv(one->logged));
    tasks_.add(runReplay(kj::mv(KJ_ASSERT_NONNULL(replay)), kj::mv(commands)));
  } else if (!queue_.empty()) {
    KJ_LOG(ERROR, "the last metadata changes are lost with their session", queue_.size());
    ++losses_;
  }
  forgetRecords(queue_.size());
  queue_.clear();
  bytes_ = 0;
  done_ = added_;
  made_.clear();
  moved_.wake();
}

Task<void> OpLog::runReplay(Replay replay, std::vector<LoggedCommand> commands) {
  replaying_ = true;
  bool complete = false;
  KJ_DEFER(losses_ += !complete; replaying_ = false; record(); moved_.wake());
  complete = co_await replay(kj::mv(commands));
  for (auto ino : std::exchange(restoredChanges_, {})) {
    if (!complete) lostChanges_.insert(ino);
    if (!lostChanges_.contains(ino)) recorder_.erase(RecordKind::LOST_CHANGE, ino.value);
  }
}

// --- remounts and crashes ---

void OpLog::record() {
  recorder_.put<schema::ClientState>(RecordKind::OP_LOG, 0, [this](auto to) {
    toWire(unsynced_, to.initUnsyncedMetadata());
    // A replay is not repeated.
    to.setHasLostMetadata(hasUnreportedLoss() || replaying_ || !restored_.empty());
  });
}

void OpLog::forgetRecords(size_t count) {
  record();  // what has become of them
  for (size_t i = 0; i < count; ++i) recorder_.erase(RecordKind::COMMAND, done_ + i);
}

void OpLog::replayRestored(Replay replay) {
  if (!restored_.empty()) tasks_.add(runReplay(kj::mv(replay), std::exchange(restored_, {})));
}

bool OpLog::takeLostChange(InodeId ino) {
  if (lostChanges_.erase(ino) == 0) return false;
  if (!restoredChanges_.contains(ino)) recorder_.erase(RecordKind::LOST_CHANGE, ino.value);
  return true;
}

void OpLog::save(schema::ClientState::Builder to) const {
  toWire(unsynced_, to.initUnsyncedMetadata());
  to.setHasLostMetadata(losses_ != lossesReported_);
  auto lost = to.initLostChanges(lostChanges_.size());
  for (uint32_t i = 0; auto ino : lostChanges_) lost.set(i++, ino.value);
}

void OpLog::restore(schema::ClientState::Reader from) {
  unsynced_ = fromWire(from.getUnsyncedMetadata());
  losses_ = from.getHasLostMetadata() ? 1 : 0;
  auto add = [this](std::set<InodeId>& to, InodeId ino) {
    to.insert(ino);
    recorder_.putKey(RecordKind::LOST_CHANGE, ino.value);
  };
  for (auto ino : from.getLostChanges()) add(lostChanges_, InodeId(ino));
  for (auto saved : from.getCrash().getCommands()) {
    auto& logged = restored_.emplace_back();
    logged.command = kj::heap<capnp::MallocMessageBuilder>();
    logged.command->setRoot(saved.getCommand());
    logged.subject = InodeId(saved.getSubject());
    logged.mode = saved.getMode();
    logged.replaced = InodeId(saved.getReplaced());
    add(restoredChanges_, logged.subject);
    add(restoredChanges_, InodeId(from.getRoot()));
    auto unknown = [](InodeId, capnp::Data::Reader) { return InodeId(); };
    for (auto& touched : touchedBy(saved.getCommand().getDo(), unknown))
      add(restoredChanges_, touched.ino);
  }
  record();
}

}  // namespace dfs
