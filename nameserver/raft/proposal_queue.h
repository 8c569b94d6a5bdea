#pragma once
// The leader's proposals, from arrival to outcome. A proposal is *queued* until it is batched into
// a log entry, and *in flight* until that entry is applied. The queue does no I/O: its owner
// decides when to take a batch.
//
// Thread: the loop's. Owner: RaftReplicator.
// Invariants:
//   1. Commands enter the log in order of arrival, and no entry exceeds `entryBytesMax`.
//   2. Dropping a proposal's promise does not withdraw its command.

#include "nameserver/raft/replicator.h"

#include <kj/vector.h>

#include <deque>
#include <functional>
#include <map>

namespace dfs {

OutcomeMessage noSpaceOutcome();

class ProposalQueue {
 public:
  using Waiter = kj::Own<kj::PromiseFulfiller<OutcomeMessage>>;
  struct Proposal {
    CommandMessage command;
    Durable when;
    size_t bytes;    // An upper bound on the command's size within an entry.
    bool needsRoom;  // The command may not use the disk's reserve (R5).
  };
  struct Batch {
    kj::Array<kj::byte> body;  // A framed schema::Entry.
    Durable when;  // NOW if any of the batch's commands asks for that, and otherwise SOON.
  };

  ProposalQueue(size_t entryBytesMax, size_t queuedMax)
      : entryBytesMax_(entryBytesMax), queuedMax_(queuedMax) {}
  KJ_DISALLOW_COPY(ProposalQueue);

  // Queued proposals.
  Proposal prepare(CommandMessage command, Durable when) const;
  // Throws if the command is too large for an entry.

  kj::Promise<OutcomeMessage> push(Proposal proposal);  // Throws OVERLOADED if full().
  bool empty() const { return queued_.empty(); }
  bool full() const { return queued_.size() >= queuedMax_; }
  bool anyNeedsRoom() const { return needingRoom_ > 0; }
  void refuseNeedingRoom();  // Gives the queued proposals that need room the outcome NO_SPACE.
  void refuseQueued();       // Gives all queued proposals the outcome NO_SPACE.
  void rejectQueued(const kj::Exception& reason);

  // Proposals in flight, by log index.
  using AdmitsMore = std::function<bool(schema::Command::Reader taken)>;
  Batch takeBatch(uint64_t index, const AdmitsMore& admitsMore = {});
  // Takes the oldest queued proposals, as many as fit into one entry. The caller must append that
  // entry at `index`.

  void addWaiter(uint64_t index, Waiter waiter);  // Used for a configuration change.
  kj::Vector<Waiter> takeWaiters(uint64_t index);
  // Returns the waiters in the order of the entry's commands. There are none if the entry was not
  // proposed here, or if its waiters were rejected.

  void rejectInFlight(uint64_t fromIndex, const kj::Exception& reason);

 private:
  struct Queued : Proposal {
    Waiter waiter;
  };

  Queued pop();

  const size_t entryBytesMax_;
  const size_t queuedMax_;
  std::deque<Queued> queued_;
  size_t needingRoom_ = 0;  // Counts the proposals in queued_ that need room.
  std::map<uint64_t, kj::Vector<Waiter>> inFlight_;
};

}  // namespace dfs
