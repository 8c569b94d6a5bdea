#pragma once
// The Replicator: libraft's core, the log, term and vote, and the state machine, put together.
//
// Thread: the loop's. Owner: Server. What it is given (env, kv, applier, transport) outlives it.
// Invariants:
//   1. One coroutine steps the core, and does what a step asks for in the order of L2: term and vote
//      are on the disk before anything else is; entries go to the log; then messages go out; what is
//      committed is applied. The core hears of entries when they are on the disk.
//   2. Commands that arrive while an entry is on its way to the disk go into the next one: a lonely
//      command costs one sync, a hundred at once cost two or three.
//   3. The log is cut only below what the store has committed (Y7), and the store commits nothing that is not on the log's disk.
//   4. After the first failure nothing is answered and nothing more is written (L7).
//   5. An entry is applied only when this member's own log has it, though a quorum of others may have been quicker.

#include "common/async/background_tasks.h"
#include "common/async/task.h"
#include "common/base/env.h"
#include "common/base/limits.h"
#include "common/cluster/versions.h"
#include "nameserver/raft/log_retention.h"
#include "nameserver/raft/pings.h"
#include "nameserver/raft/proposal_queue.h"
#include "nameserver/raft/raft_log.h"
#include "nameserver/raft/replicator.h"
#include "nameserver/raft/store_committer.h"
#include "nameserver/raft/vote_file.h"

#include <capnp/serialize.h>

#include <deque>
#include <map>

namespace dfs {

class Applier {
  // What the replicator needs of a state machine.
 public:
  virtual uint64_t appliedIndex() = 0;
  virtual void apply(uint64_t index, uint64_t term, schema::Entry::Reader entry,
                     StateMachine::Answer answer) = 0;
  virtual void skip(uint64_t index, uint64_t term) = 0;
  virtual Time lastTime() { return {}; }  // as StateMachine::lastTime()
  virtual bool admitsMoreAfter(schema::Command::Reader logged, bool isFirst) { return true; }
  // False: the commands since the first take so long that no more may be logged until they are applied (L8).
};

class StateMachineApplier final : public Applier {
 public:
  explicit StateMachineApplier(StateMachine& machine,
                               std::function<void(uint64_t index)> applied = {})
      : machine_(machine), applied_(kj::mv(applied)) {}
  uint64_t appliedIndex() override { return machine_.appliedIndex(); }
  void apply(uint64_t index, uint64_t term, schema::Entry::Reader entry,
             StateMachine::Answer answer) override {
    machine_.apply(index, term, entry, kj::mv(answer));
    if (applied_) applied_(index);
  }
  void skip(uint64_t index, uint64_t term) override {
    machine_.skip(index, term);
    if (applied_) applied_(index);
  }
  Time lastTime() override { return machine_.lastTime(); }
  bool admitsMoreAfter(schema::Command::Reader logged, bool isFirst) override {
    auto& pacer = machine_.pacer();
    if (isFirst) pacer.clear();
    pacer.add(logged);
    return !pacer.isFull();
  }

 private:
  StateMachine& machine_;
  const std::function<void(uint64_t index)> applied_;
};

class EntryReader {
  // Of the body of a COMMAND entry, which it copies for alignment.
 public:
  explicit EntryReader(Bytes body);
  schema::Entry::Reader get() { return reader_.getRoot<schema::Entry>(); }

 private:
  kj::Array<capnp::word> words_;
  capnp::FlatArrayMessageReader reader_;
};

struct ReplicatorOptions {
  RaftLogOptions log = {};
  size_t commitBytes = 8u << 20;      // the store commits when that much is uncommitted,
  uint64_t commitMs = 1000;           // or this often
  uint64_t reserveBytes = 64u << 20;  // free below it: nothing new is admitted (R5)
  size_t entryBytesMax = kEntryBytesMax;
  uint32_t waitingMax = kProposalsWaitingMax;
  uint32_t electionMs = 500;
  uint32_t heartbeatMs = 100;
  uint64_t retainBytes = 256u << 20;   // of the log, for members that are behind
  uint32_t format = kNameStoreFormat;  // the highest that this member says it can read
};

ReplicatorOptions fitted(ReplicatorOptions options, uint64_t diskBytes);
// For a small disk, of which it shall not take too large a share.

struct MemberProgress : PeerReport {
  // As the leader sees a member, itself included.
  uint64_t lagEntries = 0;  // committed, and not acknowledged by it
  bool resyncing = false;   // it loads a snapshot, or is far behind
  bool fit() const { return reachable && !resyncing && pong.works(); }
};

class RaftReplicator final : public Replicator {
 public:
  static Task<kj::Own<RaftReplicator>> open(Env& env, Kv& kv, Applier& applier,
                                            ReplicatorOptions options, PeerTransport* transport);
  // Throws a sentence if there is no log, or it is damaged; then nothing was changed. What the log
  // has and the store lacks is applied by the time confirm() resolves. `transport` may be null in a
  // group of one.

  struct Files {
    kj::Own<VoteFile> votes;
    kj::Own<RaftLog> log;
  };
  static Task<Files> openFiles(Env& env, RaftLogOptions options, uint64_t appliedIndex);
  // The first step of open(), which throws as that does.

  RaftReplicator(Env& env, Kv& kv, Applier& applier, ReplicatorOptions options,
                 PeerTransport* transport, kj::Own<VoteFile> votes, kj::Own<RaftLog> log);
  ~RaftReplicator() noexcept(false);
  KJ_DISALLOW_COPY(RaftReplicator);

  kj::Promise<OutcomeMessage> propose(CommandMessage command, Durable when = Durable::NOW) override;
  // Besides what Replicator says: the outcome is NO_SPACE, and nothing was done, if the command
  // needs room and there is less than the reserve.
  kj::Promise<void> settled() override { return log_->settled(); }
  uint64_t durableIndex() override { return kj::min(applied_, log_->syncedIndex()); }
  kj::Promise<void> confirm() override;
  bool leading() override;
  uint64_t term() override;
  kj::Promise<void> nextTerm() override;
  LogStatus status() override;
  uint64_t entriesKnown() { return raftCoreEntryCount(core_); }
  // By libraft, of which it counts no more than 2^32.
  kj::Promise<void> failed() override;
  kj::Promise<void> stop() override;

  // The group.
  MemberId self() const { return votes_->vote().server; }
  const Configuration& configuration() const { return configuration_; }  // the latest in the log
  bool configurationCommitted();
  Configuration appliedConfiguration() const;  // committed, and known to be so after a restart too
  MemberId leader() const { return leader_; }  // 0: none is heard
  kj::Promise<void> changed() { return changed_.next(); }  // one of these two, or the term
  Clock& clock() { return clock_; }                        // the cluster's, while it leads
  uint64_t leaderlessMs() { return leader_ != 0 ? 0 : nowMs() - leaderLostMs_; }
  bool diverged() const { return divergedTerm_ > followedTerm_; }  // as in Pong
  bool caughtUp();
  LogPosition appliedPosition() const { return log_->positionAt(applied_); }
  uint64_t lastTerm() const { return log_->lastTerm(); }
  bool has(uint64_t index, uint64_t term) const;  // that committed entry, or a later one
  kj::Promise<void> snapshotNeeded() { return snapshotNeeded_.next(); }
  // The leader cannot send what this member lacks. It says so again and again.
  void receive(PeerMessage message);
  Pong answer(const Ping& ping);

  // These require that it leads.
  Takeover takeover() const { return pings_.takeover(); }  // after the term's first confirm()
  MemberProgress progress(MemberId member);
  MemberId successor();  // the other voter that could best lead now; 0: none
  kj::Promise<void> reconfigure(const Configuration& next);
  // Resolves when it is committed. It may differ from configuration() in one member, and keeps this one a voter. Throws OVERLOADED if
  // another change is not committed yet, DISCONNECTED as propose().
  Task<bool> transferTo(MemberId voter);  // false: this one still leads. Takes two seconds at most
  void snapshotTaken(MemberId member) { retention_.snapshotTaken(member, applied_, nowMs()); }

 private:
  struct Tail {
    // An entry that is not applied yet.
    uint64_t term;
    RecordType type;
    kj::Array<kj::byte> body;
  };
  struct Event {
    enum { PERSISTED, TIMEOUT, RECEIVE, CUT, RECONFIGURE, TRANSFER } kind;
    uint64_t number =
        0;  // PERSISTED: the index; TRANSFER: the member; RECONFIGURE: the index of the one before
    uint64_t truncations = 0;  // PERSISTED: before it was appended
    PeerMessage message = {};
    kj::Array<kj::byte> configuration = nullptr;
    ProposalQueue::Waiter done = {};
  };

  // raft_replicator.cc
  void start();
  Task<void> run();
  Task<void> commitRegularly();
  Task<void> reportCompactions();
  Task<void> submitEntry(RaftCoreEntry entry, Durable when);
  Task<void> takeUpdate(RaftCoreUpdate* update, Durable when = Durable::NOW);
  void takeEntries(const RaftCoreUpdate& update, Durable when);
  Task<void> persisted(kj::Promise<Errno> appended, uint64_t index);
  void diskWaitBegins();
  void diskWaitEnds();
  Task<void> applyCommitted();
  void applyEntry(uint64_t index, Tail& tail);
  RaftCoreCut whatWasCut();  // bytes are the log's
  int stepEvent(Event& event, RaftCoreUpdate* update);
  void push(Event event);
  void wake();
  void armTimer();
  void noteState();
  void fail(kj::Exception&& exception);
  void stepFailed(int code);
  uint64_t nowMs() { return env_.clock.bootMs(); }

  // peers.cc
  int stepMessage(PeerMessage& message, RaftCoreUpdate* update);
  int stepConfiguration(Event& event, RaftCoreUpdate* update);
  Task<void> sendMessages(const RaftCoreUpdate* update);
  Task<bool> readEntries(PeerMessage& append);
  bool follows(const PeerMessage& append);
  void askForSnapshot(MemberId member, uint64_t index);
  void noteConfiguration();
  Ping describe();
  void noteMatchIndexes();

  // proposals.cc
  bool canSubmit();
  Task<void> submit();
  void rejectPending(const kj::Exception& reason);
  bool diskFull();
  bool quorumLacksRoom();
  bool mayBeSyncedLater();
  bool hasBeenInGroup() const { return wasInGroup_ || configuration_.members.size() > 1; }

  Env& env_;
  Applier& applier_;
  const ReplicatorOptions options_;
  PeerTransport* const transport_;
  kj::Own<VoteFile> votes_;
  RaftCore* core_;
  Configuration configuration_;
  MemberId leader_ = 0;
  uint64_t leaderLostMs_ = nowMs();
  uint64_t toldTerm_ = 0;  // by changed()
  Signal changed_;
  Signal snapshotNeeded_;
  LogRetention retention_;

  std::deque<Event> events_;
  ProposalQueue proposals_;
  bool admitsMore_ = true;  // while entries are unapplied (L8)
  std::map<uint64_t, Tail> tail_;

  uint64_t applied_;
  uint64_t persisted_ = 0;  // of the log, as the core has heard
  uint64_t truncations_ = 0;
  uint64_t lastDelayedIndex_ = 0;  // of the entries that were appended without a sync
  bool wasInGroup_ = false;        // before the present configuration
  uint64_t persisting_ = 0;        // writes of entries or of the vote that are under way
  uint64_t diskWaitMs_ = 0;        // since when none of them has ended
  uint64_t noRoomMs_ = 0;          // when it last dropped the leader's entries; 0: never
  uint64_t followedTerm_ = 0;      // the last whose appends it has taken
  uint64_t divergedTerm_ = 0;      // the last whose leader lacks entries that are committed here
  bool makingRoom_ = false;
  bool transferring_ = false;
  uint64_t leadTerm_ = 0;      // 0: does not lead
  uint64_t ownTermIndex_ = 0;  // an applied entry of that term, or 0
  bool stopping_ = false;
  kj::Maybe<kj::Exception> failure_;
  kj::Maybe<kj::Own<kj::PromiseFulfiller<void>>> wakeUp_;
  kj::Maybe<kj::Own<kj::PromiseFulfiller<void>>> quiet_;  // stop() waits for the tail
  kj::Vector<kj::Own<kj::PromiseFulfiller<void>>> confirms_;
  kj::Own<kj::PromiseFulfiller<void>> failFulfiller_;
  kj::ForkedPromise<void> failed_;
  kj::Own<kj::PromiseFulfiller<void>> termFulfiller_;
  kj::ForkedPromise<void> termChange_;

  kj::Own<RaftLog> log_;  // before what waits for it, so that it goes after
  GroupClock clock_;
  Pings pings_;
  StoreCommitter committer_;
  kj::Promise<void> timer_ = kj::READY_NOW;
  kj::Promise<void> runs_ = kj::READY_NOW;
  kj::Own<BackgroundTasks> tasks_;
};

}  // namespace dfs
