// RaftReplicator's requests: admitting and submitting proposals, confirming leadership, and draining at shutdown.

#include "nameserver/raft/raft_replicator.h"

#include <kj/debug.h>

namespace dfs {
namespace {

// A voter that has been silent for less counts as having room. After a partition has healed, the connection to it may need this long:
// a dial whose packets were lost (2 s), the pause before the next (0.5 s), and a ping.
constexpr uint64_t kReconnectMs = 3'000;
constexpr uint64_t kUnsyncedBytesMax = 4u << 20;  // of the log
// So that fewer inodes are made in what a power cut can take than their numbers leap at the next start.
static_assert(kUnsyncedBytesMax / 16 <= kInodesPassedOver);

}  // namespace

kj::Promise<OutcomeMessage> RaftReplicator::propose(CommandMessage command, Durable when) {
  auto proposal = proposals_.prepare(kj::mv(command), when);
  if (failure_ != nullptr || stopping_ || leadTerm_ == 0) {
    return KJ_EXCEPTION(DISCONNECTED, "this name server does not lead");
  }
  if (proposal.needsRoom && !proposals_.full() && quorumLacksRoom()) return noSpaceOutcome();
  auto outcome = proposals_.push(kj::mv(proposal));
  wake();
  return outcome;
}

bool RaftReplicator::diskFull() {
  return failure_ == nullptr && (committer_.lowOnSpace() || log_->ballast().insisting());
}

bool RaftReplicator::quorumLacksRoom() {
  // Some voter's reserve would be needed for a commit. If only the leader's is, that one is about to hand over.
  size_t full = 0, roomy = 0;
  for (auto& member : configuration_.members) {
    if (!member.voter) continue;
    bool isSelf = member.id == self();
    auto report = pings_.report(member.id);
    if (!isSelf && !report.reachable && report.silentMs >= kReconnectMs) continue;
    ++((isSelf ? diskFull() : report.pong.diskFull) ? full : roomy);
  }
  return full > 0 && roomy < configuration_.quorum();
}

bool RaftReplicator::mayBeSyncedLater() {
  // A commit that begins makes an entry behind it wait, so that what it holds is in the log.
  // Never in a group: a member that lost what it had acknowledged could help to replace an applied entry.
  // Nor after leaving one, until a restart: clients have been told that they need not ask for a sync.
  return !committer_.awaitsLogSync() && !hasBeenInGroup() &&
         log_->unsyncedBytes() < kUnsyncedBytesMax;
}

bool RaftReplicator::canSubmit() {
  return !proposals_.empty() && leadTerm_ != 0 && persisting_ == 0 && !transferring_ &&
         !raftCoreTransfers(core_) && tail_.size() < (admitsMore_ ? kUncommittedEntriesMax : 1);
}

Task<void> RaftReplicator::submit() {
  // One spare segment stays for what frees space.
  if (proposals_.anyNeedsRoom() && !log_->hasRoom(options_.entryBytesMax, 1)) {
    co_await committer_.makeLogRoom(1);
    if (!log_->hasRoom(options_.entryBytesMax, 1)) proposals_.refuseNeedingRoom();
  }
  if (!proposals_.empty() && !log_->hasRoom(options_.entryBytesMax, 0)) {
    co_await committer_.makeLogRoom(0);
    if (!log_->hasRoom(options_.entryBytesMax, 0)) proposals_.refuseQueued();
  }
  if (!canSubmit()) co_return;  // asked again after the waits
  bool isFirst = tail_.empty();
  auto batch = proposals_.takeBatch(log_->lastIndex() + 1, [&](schema::Command::Reader command) {
    admitsMore_ = applier_.admitsMoreAfter(command, std::exchange(isFirst, false));
    return admitsMore_;
  });
  RaftCoreEntry entry{leadTerm_, RAFT_CORE_COMMAND, batch.body.begin(), batch.body.size()};
  co_await submitEntry(entry, batch.when);
}

kj::Promise<void> RaftReplicator::confirm() {
  if (failure_ != nullptr || stopping_ || leadTerm_ == 0) {
    return KJ_EXCEPTION(DISCONNECTED, "this name server does not lead");
  }
  // Nothing is answered before it is applied here, so only the entries of earlier terms have to be waited for.
  if (ownTermIndex_ != 0) return pings_.round();
  auto paf = kj::newPromiseAndFulfiller<void>();
  confirms_.add(kj::mv(paf.fulfiller));
  return paf.promise.then([this]() { return pings_.round(); });
}

void RaftReplicator::rejectPending(const kj::Exception& reason) {
  proposals_.rejectQueued(reason);
  for (auto& c : confirms_) c->reject(kj::cp(reason));
  confirms_.clear();
  proposals_.rejectInFlight(0, reason);
}

kj::Promise<void> RaftReplicator::stop() {
  // What was accepted is answered first; then the store is told, twice if a commit is under way.
  stopping_ = true;
  kj::Promise<void> drained = kj::READY_NOW;
  bool needsNobody = leading() && configuration_.isSoleVoter(self());
  if (needsNobody && (!tail_.empty() || !proposals_.empty())) {
    auto paf = kj::newPromiseAndFulfiller<void>();
    quiet_ = kj::mv(paf.fulfiller);
    drained = kj::mv(paf.promise);
  }
  auto idle = drained.then([this]() { return committer_.idle().exclusiveJoin(failed()); });
  return idle.then([this]() -> kj::Promise<void> {
    KJ_IF_MAYBE(e, failure_) return kj::cp(*e);
    return committer_.flush();
  });
}

}  // namespace dfs
