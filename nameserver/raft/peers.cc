// RaftReplicator's dealings with the other members: messages, pings, changes of the configuration, transfers of leadership.

#include "common/program/config.h"
#include "nameserver/raft/appends.h"
#include "nameserver/raft/raft_replicator.h"

namespace dfs {
namespace {

constexpr size_t kEventsWaitingMax = 1024;  // while the disk holds up the loop
constexpr uint64_t kDiskHangsMs = 2'000;
constexpr uint64_t kLagEntriesMax = 2 * kUncommittedEntriesMax;  // of a member that keeps up

}  // namespace

// --- messages ---

void RaftReplicator::receive(PeerMessage message) {
  if (stopping_ || events_.size() >= kEventsWaitingMax) return;
  Event event{Event::RECEIVE};
  event.message = kj::mv(message);
  push(kj::mv(event));
}

int RaftReplicator::stepMessage(PeerMessage& message, RaftCoreUpdate* update) {
  auto& fields = message.fields;
  switch (fields.type) {
    case RAFT_CORE_INSTALL_SNAPSHOT:
      if (fields.term >= term() && fields.term != divergedTerm_ &&
          !has(fields.index, fields.indexTerm))
        snapshotNeeded_.wake();
      return RAFT_CORE_OK;
    case RAFT_CORE_VOTE:
    case RAFT_CORE_VOTE_RESULT:
      if (pings_.lostEntries(fields.peer, message.senderLastIndex)) return RAFT_CORE_OK;
      break;
    case RAFT_CORE_APPEND_RESULT: {
      // Guard: libraft aborts if a member denies entries that it has acknowledged. Its disk went back, so it needs a snapshot.
      auto match = raftCoreMatch(core_, fields.peer);
      bool denies = fields.term == leadTerm_ && fields.rejected != 0 && fields.index < match;
      if (!denies) break;
      if (message.senderLastIndex < match) askForSnapshot(fields.peer, match);
      return RAFT_CORE_OK;
    }
    case RAFT_CORE_APPEND:
      if (fields.term < term()) break;
      if (!follows(message)) return RAFT_CORE_OK;
      trimToCommit(message, *log_, raftCoreCommitIndex(core_));
      if (!trimToRoom(message, *log_)) break;
      noRoomMs_ = nowMs();
      if (std::exchange(makingRoom_, true)) break;
      tasks_->add(
          kj::Promise<void>(committer_.makeLogRoom(0)).then([this]() { makingRoom_ = false; }));
      break;
    default:
      break;
  }
  std::vector<RaftCoreEntry> entries;
  entries.reserve(message.entries.size());
  for (auto& e : message.entries)
    entries.push_back({e.term, e.type, e.body.begin(), e.body.size()});
  fields.entries = entries.data();
  fields.entryCount = entries.size();
  return raftCoreReceive(core_, nowMs(), &fields, update);
}

bool RaftReplicator::follows(const PeerMessage& append) {
  auto term = append.fields.term;
  if (term == divergedTerm_) return false;
  // Within a term an append may be old, and so may the length of the log that it tells.
  auto commit = raftCoreCommitIndex(core_);
  bool shorter = term != followedTerm_ && append.senderLastIndex < commit;
  if (!shorter && !contradicts(append, *log_, commit)) {
    followedTerm_ = term;
    return true;
  }
  KJ_LOG(ERROR,
         "the leader lacks metadata that this name server has: its disk was restored from an older "
         "copy. This one does not follow it; `dfs status` says what to do");
  divergedTerm_ = term;
  followedTerm_ = 0;
  return false;
}

void RaftReplicator::askForSnapshot(MemberId member, uint64_t index) {
  auto lacking = log_->positionAt(kj::max(index, log_->firstIndex() - 1));
  RaftCoreMessage fields{.type = RAFT_CORE_INSTALL_SNAPSHOT,
                         .peer = member,
                         .term = leadTerm_,
                         .index = lacking.index,
                         .indexTerm = lacking.term};
  transport_->send({fields, {}, log_->lastIndex()});
}

Task<void> RaftReplicator::sendMessages(const RaftCoreUpdate* update) {
  for (unsigned i = 0; i < update->messageCount; ++i) {
    PeerMessage message{update->messages[i], {}, log_->lastIndex()};
    KJ_REQUIRE(transport_ != nullptr, "a message to a peer in a group of one", message.fields.peer);
    bool whole = co_await readEntries(message);
    if (!whole) continue;
    for (auto& part : splitAppend(kj::mv(message))) transport_->send(kj::mv(part));
  }
}

Task<bool> RaftReplicator::readEntries(PeerMessage& append) {
  // libraft names the entries only. False: they were cut off, which it is about to hear.
  auto& fields = append.fields;
  for (uint64_t index = fields.index + 1; index <= fields.index + fields.entryCount; ++index) {
    if (index < log_->firstIndex()) co_return false;
    LogEntry entry;
    if (auto found = tail_.find(index); found != tail_.end()) {
      entry = {found->second.term, found->second.type, kj::heapArray(found->second.body.asPtr())};
    } else if (!pings_.report(fields.peer).reachable) {
      break;  // libraft probes a dead member with the same entries ten times a second
    } else {
      entry = co_await log_->read(index);
    }
    append.entries.push_back({entry.term, static_cast<uint32_t>(entry.type), kj::mv(entry.body)});
  }
  co_return true;
}

bool RaftReplicator::has(uint64_t index, uint64_t term) const {
  return index <= raftCoreCommitIndex(core_) || log_->has(index, term);
}

// --- pings ---

Ping RaftReplicator::describe() {
  Ping ping{.term = leadTerm_,
            .commit = raftCoreCommitIndex(core_),
            .keepFrom = retention_.keepFrom(nowMs())};
  for (auto& member : configuration_.members) {
    ping.logs[member.id] = kj::min(ping.commit, raftCoreMatch(core_, member.id));
  }
  return ping;
}

void RaftReplicator::noteMatchIndexes() {
  if (!leading()) return;
  std::map<MemberId, uint64_t> acknowledged;
  for (auto& member : configuration_.members) {
    if (member.id != self()) acknowledged[member.id] = raftCoreMatch(core_, member.id);
  }
  retention_.lead(kj::mv(acknowledged));
}

Pong RaftReplicator::answer(const Ping& ping) {
  auto pong = pings_.answer(ping, term());
  retention_.follow(pings_.lastPing().keepFrom);
  pong.applied = applied_;
  pong.durable = committer_.durableIndex();
  pong.logBytes = log_->bytes();
  bool hangs = persisting_ > 0 && nowMs() - diskWaitMs_ > kDiskHangsMs;
  bool drops = noRoomMs_ != 0 && nowMs() - noRoomMs_ < kDiskHangsMs;
  pong.diskFull = diskFull();
  pong.diskTrouble = hangs || drops || pong.diskFull;
  pong.diverged = diverged() && !leading();
  pong.format = options_.format;
  pong.version = versionText();
  return pong;
}

bool RaftReplicator::caughtUp() {
  if (leading()) return ownTermIndex_ != 0;
  auto& ping = pings_.lastPing();
  return leader_ != 0 && ping.term == term() && applied_ + kLagEntriesMax >= ping.commit;
}

MemberProgress RaftReplicator::progress(MemberId member) {
  if (member == self()) return {{answer(Ping()), 0, true}};
  MemberProgress progress{pings_.report(member)};
  auto commit = raftCoreCommitIndex(core_);
  // A member that has not answered an append of this term yet has told what it has applied.
  auto match = raftCoreMatch(core_, member);
  progress.lagEntries = commit - kj::min(commit, kj::max(match, progress.pong.applied));
  progress.resyncing = retention_.resyncs(member) ||
                       (progress.reachable && (match == 0 || progress.lagEntries > kLagEntriesMax));
  return progress;
}

// --- the configuration ---

void RaftReplicator::noteConfiguration() {
  wasInGroup_ = hasBeenInGroup();
  configuration_ = decodeConfiguration(log_->lastConfiguration());
  if (transport_ != nullptr) transport_->configure(self(), configuration_);
  if (leading() && raftCoreLeads(core_)) pings_.lead(self(), leadTerm_, configuration_);
  changed_.wake();
}

bool RaftReplicator::configurationCommitted() {
  return log_->positionAt(log_->lastIndex()).configurationIndex <= raftCoreCommitIndex(core_);
}

Configuration RaftReplicator::appliedConfiguration() const {
  return decodeConfiguration(log_->positionAt(applied_).configuration);
}

kj::Promise<void> RaftReplicator::reconfigure(const Configuration& next) {
  auto pair = kj::newPromiseAndFulfiller<OutcomeMessage>();
  Event event{Event::RECONFIGURE};
  event.number = log_->positionAt(log_->lastIndex()).configurationIndex;
  event.configuration = encode(next);
  KJ_REQUIRE(event.configuration.size() > 0, "the members' names and addresses are too long");
  event.done = kj::mv(pair.fulfiller);
  push(kj::mv(event));
  return pair.promise.ignoreResult();
}

int RaftReplicator::stepConfiguration(Event& event, RaftCoreUpdate* update) {
  if (!leading() || stopping_) {
    event.done->reject(KJ_EXCEPTION(DISCONNECTED, "this name server does not lead"));
    return RAFT_CORE_OK;
  }
  // Only after an entry of its own term: an earlier leader's change might be elected otherwise, with no voter in common.
  bool stands = event.number == log_->positionAt(log_->lastIndex()).configurationIndex;
  if (!stands || ownTermIndex_ == 0 || !raftCoreMayReconfigure(core_) || transferring_ ||
      raftCoreTransfers(core_) || !log_->hasRoom(event.configuration.size(), 0)) {
    event.done->reject(KJ_EXCEPTION(OVERLOADED, "another change of the group is under way"));
    return RAFT_CORE_OK;
  }
  proposals_.addWaiter(log_->lastIndex() + 1, kj::mv(event.done));
  auto& body = event.configuration;
  RaftCoreEntry entry{leadTerm_, RAFT_CORE_CHANGE, body.begin(), body.size()};
  return raftCoreSubmit(core_, nowMs(), &entry, 1, update);
}

// --- transfers ---

MemberId RaftReplicator::successor() {
  MemberId best = 0;
  std::pair<bool, uint64_t> bestRank;
  for (auto& member : configuration_.members) {
    if (member.id == self() || !member.voter || !progress(member.id).fit()) continue;
    std::pair rank{!member.tieBreaker, raftCoreMatch(core_, member.id)};
    if (best != 0 && rank <= bestRank) continue;
    best = member.id;
    bestRank = rank;
  }
  return best;
}

Task<bool> RaftReplicator::transferTo(MemberId voter) {
  if (!leading() || std::exchange(transferring_, true)) co_return !leading();
  KJ_DEFER(transferring_ = false; wake());
  auto led = leadTerm_;
  // libraft tells the successor too early, which then ignores it: so no entry is added until it has them all.
  auto untilMs = nowMs() + 2 * options_.electionMs;
  while (leadTerm_ == led && raftCoreMatch(core_, voter) < log_->lastIndex()) {
    if (nowMs() > untilMs) co_return false;
    co_await env_.clock.sleep(1);
  }
  if (leadTerm_ != led) co_return true;
  push({Event::TRANSFER, voter});
  auto late = env_.clock.sleep(2 * options_.electionMs);
  co_await nextTerm().exclusiveJoin(kj::mv(late));
  co_return leadTerm_ != led;
}

}  // namespace dfs
