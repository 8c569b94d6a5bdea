#include "nameserver/raft/raft_replicator.h"

#include "common/storage/damaged_file.h"
#include "common/storage/disk_shares.h"
#include "nameserver/raft/synced_mark.h"

#include <capnp/serialize.h>

#include <kj/debug.h>

#include <cstring>

namespace dfs {
namespace {

capnp::ReaderOptions readerOptions() {
  capnp::ReaderOptions options;
  options.traversalLimitInWords = 64 * kEntryBytesMax / sizeof(capnp::word);
  return options;
}

kj::Array<capnp::word> wordsOf(Bytes body) {
  KJ_REQUIRE(body.size() % sizeof(capnp::word) == 0, "an entry of no whole words");
  auto words = kj::heapArray<capnp::word>(body.size() / sizeof(capnp::word));
  if (body.size() > 0) memcpy(words.begin(), body.begin(), body.size());
  return words;
}

}  // namespace

EntryReader::EntryReader(Bytes body) : words_(wordsOf(body)), reader_(words_, readerOptions()) {}

ReplicatorOptions fitted(ReplicatorOptions options, uint64_t diskBytes) {
  constexpr uint64_t kSegmentShare = 256, kSegmentLeast = 1u << 20;
  auto segment = kj::max(kSegmentLeast, diskBytes / kSegmentShare / kSegmentLeast * kSegmentLeast);
  options.log.segmentBytes = kj::min(options.log.segmentBytes, segment);
  options.reserveBytes = kj::min(options.reserveBytes, nameFloorOf(diskBytes));
  // So that the pages of one fit into the room that the store holds.
  options.commitBytes = kj::min(options.commitBytes, size_t(heldOf(diskBytes) / 2));
  options.retainBytes = kj::min(options.retainBytes, diskBytes / 64);
  return options;
}

Task<RaftReplicator::Files> RaftReplicator::openFiles(Env& env, RaftLogOptions options,
                                                      uint64_t appliedIndex) {
  Files files;
  auto opened = co_await VoteFile::open(env.disk);
  KJ_IF_MAYBE(votes, opened) files.votes = kj::mv(*votes);
  if (files.votes.get() == nullptr) {
    co_await refuseLogWithoutVote(env.disk);
    KJ_FAIL_REQUIRE("no cluster here; dfs-nameserver --create makes one");
  }
  auto found = co_await RaftLog::open(env, options, appliedIndex);
  KJ_IF_MAYBE(log, found) files.log = kj::mv(*log);
  if (files.log.get() == nullptr)
    throwDamaged("the log",
                 "the file of term and vote is here, but the log is gone. Nothing was changed");
  co_await checkSyncedMark(env.disk, *files.log);
  if (auto term = files.votes->vote().term; term < files.log->lastTerm()) {
    throwDamaged("the file of term and vote",
                 kj::str("it is older than the log (term ", term, ", not ", files.log->lastTerm(),
                         "). Nothing was changed"));
  }
  co_return kj::mv(files);
}

Task<kj::Own<RaftReplicator>> RaftReplicator::open(Env& env, Kv& kv, Applier& applier,
                                                   ReplicatorOptions options,
                                                   PeerTransport* transport) {
  auto files = co_await openFiles(env, options.log, applier.appliedIndex());
  auto replicator = kj::heap<RaftReplicator>(env, kv, applier, options, transport,
                                             kj::mv(files.votes), kj::mv(files.log));
  // Bodies are needed of configurations only.
  auto& r = *replicator;
  auto& l = *r.log_;
  kj::Vector<kj::Array<kj::byte>> bodies;
  kj::Vector<RaftCoreEntry> entries;
  for (uint64_t i = l.firstIndex(); i <= l.lastIndex(); ++i) {
    RaftCoreEntry entry{l.termOf(i), static_cast<uint32_t>(l.typeOf(i)), nullptr, 0};
    if (l.typeOf(i) == RecordType::CHANGE) {
      auto read = co_await l.read(i);
      entry.data = read.body.begin();
      entry.bytes = read.body.size();
      bodies.add(kj::mv(read.body));
    }
    entries.add(entry);
  }
  auto cut = r.whatWasCut();
  r.noteConfiguration();
  auto members = r.configuration_.members.size();
  KJ_REQUIRE(members > 0, "the log has no configuration of its group. Nothing was changed");
  KJ_REQUIRE(transport != nullptr || members == 1,
             "the log is of a group of name servers, and this one has no way to reach the others");
  auto settled = r.votes_->settle();
  co_await kj::mv(settled);
  if (r.configuration_.isSoleVoter(r.self())) {
    // libraft lets a lone voter lead in the term that it led in before. Ours is a new one with each
    // start: others tell leaderships apart by it.
    auto raised = r.votes_->write(r.votes_->vote().term + 1, 0);
    co_await kj::mv(raised);
  }
  RaftCoreUpdate update;
  int code = raftCoreStart(r.core_, r.nowMs(), r.votes_->vote().term, r.votes_->vote().votedFor,
                           l.firstIndex() > 1 ? &cut : nullptr, l.firstIndex(), entries.begin(),
                           static_cast<unsigned>(entries.size()), &update);
  KJ_DEFER(raftCoreUpdateFree(&update));
  if (code != RAFT_CORE_OK) r.stepFailed(code);
  auto taken = r.takeUpdate(&update);
  co_await kj::mv(taken);
  r.start();
  co_return kj::mv(replicator);
}

RaftReplicator::RaftReplicator(Env& env, Kv& kv, Applier& applier, ReplicatorOptions options,
                               PeerTransport* transport, kj::Own<VoteFile> votes,
                               kj::Own<RaftLog> log)
    : env_(env),
      applier_(applier),
      options_(options),
      transport_(transport),
      votes_(kj::mv(votes)),
      proposals_(options.entryBytesMax, options.waitingMax),
      applied_(applier.appliedIndex()),
      failed_(nullptr),
      termChange_(nullptr),
      log_(kj::mv(log)),
      clock_(env.clock),
      pings_(env, transport, clock_, [this]() { return describe(); }),
      committer_(env, kv, *log_, retention_,
                 {.commitBytes = options.commitBytes,
                  .commitMs = options.commitMs,
                  .reserveBytes = options.reserveBytes,
                  .retainBytes = options.retainBytes,
                  .entryBytesMax = options.entryBytesMax},
                 applied_) {
  persisted_ = log_->lastIndex();
  clock_.notBefore(applier.lastTime());
  auto failPaf = kj::newPromiseAndFulfiller<void>();
  failFulfiller_ = kj::mv(failPaf.fulfiller);
  failed_ = failPaf.promise.fork();
  auto termPaf = kj::newPromiseAndFulfiller<void>();
  termFulfiller_ = kj::mv(termPaf.fulfiller);
  termChange_ = termPaf.promise.fork();
  tasks_ = kj::heap<BackgroundTasks>([this](kj::Exception&& e) { fail(kj::mv(e)); });
  tasks_->add(reportCompactions());  // replay in open() may commit before start()

  auto address = kj::str(self());
  RaftCoreOptions core{self(),
                       address.cStr(),
                       static_cast<uint32_t>(env.random.next() | 1),
                       options.electionMs,
                       options.heartbeatMs,
                       64};
  core_ = raftCoreNew(&core);
  KJ_REQUIRE(core_ != nullptr, "no memory");
  raftCoreApplied(core_, applied_);
}

RaftReplicator::~RaftReplicator() noexcept(false) {
  tasks_ = nullptr;  // what may call us goes first
  runs_ = nullptr;
  timer_ = nullptr;
  raftCoreFree(core_);
}

void RaftReplicator::start() {
  runs_ = kj::Promise<void>(run()).eagerlyEvaluate([this](kj::Exception&& e) { fail(kj::mv(e)); });
  tasks_->add(commitRegularly());
  tasks_->add(keepSyncedMark(env_, *log_));
}

Task<void> RaftReplicator::commitRegularly() {
  while (failure_ == nullptr) co_await committer_.tick();
}

Task<void> RaftReplicator::reportCompactions() {
  for (;;) {
    co_await committer_.nextCompaction();
    push(Event{Event::CUT});
  }
}

// --- the loop that steps the core ---

void RaftReplicator::push(Event event) {
  events_.push_back(kj::mv(event));
  wake();
}

void RaftReplicator::wake() {
  KJ_IF_MAYBE(w, wakeUp_) {
    auto fulfiller = kj::mv(*w);
    wakeUp_ = nullptr;
    fulfiller->fulfill();
  }
}

Task<void> RaftReplicator::run() {
  armTimer();
  while (failure_ == nullptr) {
    if (leadTerm_ != 0 && log_->lastTerm() < leadTerm_) {
      // libraft makes no entry of the new term when a lone voter elects itself; without one nothing
      // older counts as committed (Raft, 5.4.2).
      RaftCoreEntry barrier{leadTerm_, RAFT_CORE_BARRIER, "\0\0\0\0\0\0\0", 8};
      auto done = submitEntry(barrier, Durable::NOW);
      co_await kj::mv(done);
    } else if (!events_.empty()) {
      Event event = kj::mv(events_.front());
      events_.pop_front();
      RaftCoreUpdate update;
      int code = stepEvent(event, &update);
      KJ_DEFER(raftCoreUpdateFree(&update));
      if (code != RAFT_CORE_OK) stepFailed(code);
      // The timer may have been early, and then the core asks for no new one.
      update.timeoutMoved |= event.kind == Event::TIMEOUT;
      auto taken = takeUpdate(&update);
      co_await kj::mv(taken);
    } else if (canSubmit()) {
      auto submitted = submit();
      co_await kj::mv(submitted);
    } else {
      auto paf = kj::newPromiseAndFulfiller<void>();
      wakeUp_ = kj::mv(paf.fulfiller);
      co_await kj::mv(paf.promise);
      // The other commands of the same request may share the entry.
      if (events_.empty()) co_await kj::evalLast([]() {});
    }
  }
}

Task<void> RaftReplicator::submitEntry(RaftCoreEntry entry, Durable when) {
  // The entry's bytes are copied before this waits.
  RaftCoreUpdate update;
  int code = raftCoreSubmit(core_, nowMs(), &entry, 1, &update);
  KJ_DEFER(raftCoreUpdateFree(&update));
  if (code != RAFT_CORE_OK) stepFailed(code);
  auto taken = takeUpdate(&update, when);
  co_await kj::mv(taken);
}

RaftCoreCut RaftReplicator::whatWasCut() {
  auto configuration = log_->configuration();
  return {log_->firstIndex() - 1, log_->termBefore(), log_->configurationIndex(),
          configuration.begin(), configuration.size()};
}

int RaftReplicator::stepEvent(Event& event, RaftCoreUpdate* update) {
  memset(update, 0, sizeof *update);
  switch (event.kind) {
    case Event::PERSISTED:
      // After a truncation the append that followed it speaks for what is left of this one (L2).
      if (event.truncations != truncations_) return RAFT_CORE_OK;
      persisted_ = event.number;
      return raftCorePersisted(core_, nowMs(), event.number, update);
    case Event::TIMEOUT:
      return raftCoreTimeout(core_, nowMs(), update);
    case Event::CUT: {
      auto cut = whatWasCut();
      return raftCoreCut(core_, nowMs(), &cut, update);
    }
    case Event::RECEIVE:
      return stepMessage(event.message, update);
    case Event::RECONFIGURE:
      return stepConfiguration(event, update);
    case Event::TRANSFER: {
      auto to = configuration_.find(event.number);
      bool may = leading() && !raftCoreTransfers(core_) && to != nullptr && to->voter;
      return may ? raftCoreTransfer(core_, nowMs(), event.number, update) : RAFT_CORE_OK;
    }
  }
  KJ_UNREACHABLE;
}

void RaftReplicator::stepFailed(int code) {
  kj::throwFatalException(
      KJ_EXCEPTION(FAILED, "the consensus engine failed", raftCoreProblem(core_, code), code));
}

Task<void> RaftReplicator::takeUpdate(RaftCoreUpdate* update, Durable when) {
  if (update->termOrVote) {
    if (leading()) noteState();  // it has been deposed, however long the disk takes
    diskWaitBegins();
    auto written = votes_->write(raftCoreTerm(core_), raftCoreVote(core_), &log_->ballast());
    co_await kj::mv(written);
    diskWaitEnds();
  }
  if (update->entriesChanged) takeEntries(*update, when);
  noteMatchIndexes();
  if (update->messageCount > 0) {
    auto sent = sendMessages(update);
    co_await kj::mv(sent);
  }
  noteState();
  if (applied_ < kj::min(persisted_, raftCoreCommitIndex(core_))) {
    auto done = applyCommitted();
    co_await kj::mv(done);
  }
  if (update->timeoutMoved) armTimer();
}

void RaftReplicator::takeEntries(const RaftCoreUpdate& update, Durable when) {
  bool reconfigures = update.entriesIndex <= log_->lastIndex();
  if (update.entriesIndex <= log_->lastIndex()) {
    ++truncations_;
    persisted_ = kj::min(persisted_, update.entriesIndex - 1);
    KJ_ASSERT(update.entriesIndex > applied_, "an applied entry would be replaced");
    auto replaced = KJ_EXCEPTION(DISCONNECTED, "another name server leads and has replaced this");
    proposals_.rejectInFlight(update.entriesIndex, replaced);
    tail_.erase(tail_.lower_bound(update.entriesIndex), tail_.end());
    auto err = log_->truncate(update.entriesIndex);
    KJ_REQUIRE(err == Errno::OK, "cannot truncate the log", nameOf(err));
  }
  if (update.entryCount == 0) return;
  KJ_ASSERT(update.entriesIndex == log_->lastIndex() + 1, "a gap in the log");
  auto entries = kj::heapArrayBuilder<LogEntry>(update.entryCount);
  for (unsigned i = 0; i < update.entryCount; ++i) {
    auto& e = update.entries[i];
    reconfigures |= e.type == RAFT_CORE_CHANGE;
    auto body = kj::heapArray<kj::byte>(static_cast<const kj::byte*>(e.data), e.bytes);
    Tail tail{e.term, static_cast<RecordType>(e.type), kj::heapArray<kj::byte>(body.asPtr())};
    tail_.insert(std::make_pair(update.entriesIndex + i, kj::mv(tail)));
    entries.add(LogEntry{e.term, static_cast<RecordType>(e.type), kj::mv(body)});
  }
  uint64_t last = update.entriesIndex + update.entryCount - 1;
  diskWaitBegins();
  bool synced = when == Durable::NOW || !mayBeSyncedLater();
  if (!synced) lastDelayedIndex_ = last;
  tasks_->add(persisted(log_->append(entries.finish(), synced), last));
  if (reconfigures) noteConfiguration();
}

Task<void> RaftReplicator::persisted(kj::Promise<Errno> appended, uint64_t index) {
  Event event{Event::PERSISTED, index, truncations_};
  auto err = co_await kj::mv(appended);
  KJ_REQUIRE(err == Errno::OK, "no room in the log for what the group has decided", nameOf(err));
  diskWaitEnds();
  push(kj::mv(event));
}

void RaftReplicator::diskWaitBegins() {
  if (persisting_++ == 0) diskWaitMs_ = nowMs();
}

void RaftReplicator::diskWaitEnds() {
  --persisting_;
  diskWaitMs_ = nowMs();
}

// --- applying ---

Task<void> RaftReplicator::applyCommitted() {
  uint64_t commit = kj::min(persisted_, raftCoreCommitIndex(core_));
  while (applied_ < commit) {
    uint64_t index = applied_ + 1;
    auto found = tail_.find(index);
    if (found == tail_.end()) {
      auto entry = co_await log_->read(index);
      Tail tail{entry.term, entry.type, kj::mv(entry.body)};
      applyEntry(index, tail);
    } else {
      auto tail = kj::mv(found->second);
      tail_.erase(found);
      applyEntry(index, tail);
    }
    committer_.applied(index);
  }
  if (leadTerm_ != 0 && ownTermIndex_ != 0) {
    for (auto& c : confirms_) c->fulfill();
    confirms_.clear();
  }
  if (tail_.empty() && proposals_.empty()) {
    KJ_IF_MAYBE(q, quiet_) (*q)->fulfill();
  }
}

void RaftReplicator::applyEntry(uint64_t index, Tail& tail) {
  KJ_ON_SCOPE_FAILURE(committer_.abandon());
  auto waiters = proposals_.takeWaiters(index);
  if (tail.type == RecordType::COMMAND) {
    EntryReader reader(tail.body);
    auto entry = reader.get();
    if (!leading() || tail.term != leadTerm_) {
      for (auto command : entry.getCommands()) clock_.notBefore(fromWire(command.getTime()));
    }
    applier_.apply(index, tail.term, entry, [&](uint32_t command, schema::Outcome::Reader outcome) {
      if (waiters.empty()) return;  // another run's, or another server's
      KJ_ASSERT(command < waiters.size());
      auto message = kj::heap<capnp::MallocMessageBuilder>(
          static_cast<uint32_t>(outcome.totalSize().wordCount + 1));
      message->setRoot(outcome);
      waiters[command]->fulfill(kj::mv(message));
    });
  } else {
    applier_.skip(index, tail.term);
    for (auto& waiter : waiters) waiter->fulfill(kj::heap<capnp::MallocMessageBuilder>());
  }
  applied_ = index;
  raftCoreApplied(core_, index);
  if (leadTerm_ != 0 && tail.term == leadTerm_ && ownTermIndex_ == 0) ownTermIndex_ = index;
}

// --- state ---

void RaftReplicator::noteState() {
  uint64_t lead = raftCoreLeads(core_) ? raftCoreTerm(core_) : 0;
  auto leader = raftCoreLeader(core_, nowMs());
  if (leader != leader_ || term() != toldTerm_) changed_.wake();
  if (leader_ != 0 && leader == 0) leaderLostMs_ = nowMs();
  leader_ = leader;
  toldTerm_ = term();
  if (lead == leadTerm_) return;
  bool lost = leadTerm_ != 0;
  leadTerm_ = lead;
  ownTermIndex_ = 0;
  if (lost) {
    pings_.stopLeading();
    retention_.stopLeading();
    rejectPending(KJ_EXCEPTION(DISCONNECTED, "this name server no longer leads"));
    KJ_IF_MAYBE(q, quiet_) (*q)->fulfill();
  }
  noteMatchIndexes();
  if (leading()) pings_.lead(self(), leadTerm_, configuration_);
  auto paf = kj::newPromiseAndFulfiller<void>();
  auto old = kj::mv(termFulfiller_);
  termFulfiller_ = kj::mv(paf.fulfiller);
  termChange_ = paf.promise.fork();
  old->fulfill();
}

void RaftReplicator::armTimer() {
  uint64_t at = raftCoreTimeoutMs(core_);
  uint64_t now = nowMs();
  uint64_t ms = at > now ? at - now : 1;
  timer_ = env_.clock.timer()
               .afterDelay(ms * kj::MILLISECONDS)
               .then([this]() { push(Event{Event::TIMEOUT}); })
               .eagerlyEvaluate([this](kj::Exception&& e) { fail(kj::mv(e)); });
}

void RaftReplicator::fail(kj::Exception&& exception) {
  if (failure_ != nullptr) return;
  KJ_LOG(ERROR, "the name server's log or store failed, and this process must end", exception);
  failure_ = kj::cp(exception);
  leadTerm_ = 0;
  pings_.stopLeading();
  rejectPending(KJ_EXCEPTION(DISCONNECTED, "this name server has failed"));
  KJ_IF_MAYBE(q, quiet_) (*q)->reject(kj::cp(exception));
  failFulfiller_->reject(kj::mv(exception));
  wake();
}

bool RaftReplicator::leading() {
  return leadTerm_ != 0;
}
uint64_t RaftReplicator::term() {
  return raftCoreTerm(core_);
}
kj::Promise<void> RaftReplicator::nextTerm() {
  return termChange_.addBranch();
}
kj::Promise<void> RaftReplicator::failed() {
  return failed_.addBranch();
}

LogStatus RaftReplicator::status() {
  bool full = quorumLacksRoom();
  return {raftCoreTerm(core_),
          leading(),
          log_->lastIndex(),
          applied_,
          committer_.durableIndex(),
          log_->bytes(),
          full,
          committer_.freeBytes(),
          configuration_.members.size(),
          hasBeenInGroup() && applied_ > lastDelayedIndex_};
}

}  // namespace dfs
