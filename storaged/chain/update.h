#pragma once
// Updates of blocks: at the head, at the other members, and as whole blocks.
//
// The way of an update at every member: the block's exclusive turn; the refusals; space; apply;
// forward to the successor and wait; commit; answer. It is answered when every member after this one
// has it, and one update of a block is under way at a time.
//
// Should a member be full in spite of ChainSpace, the update is not given up: it is tried again until
// there is room there or the chain has moved on.
//
// Epoch changes (C2). What is applied and not committed keeps its turn, is sent to the new successor
// under the new epoch with the epoch of its own, or committed if there is none. So it goes before
// any new update of its block. If this member is out of the chain the update is abandoned: it stays
// uncommitted in the store, its client gets DISCONNECTED (outcome unknown) and repeats it.
//
// Thread: the loop's. Owner: Server. Invariants:
//   1. A block is uncommitted in the store of a serving member only while somebody has its turn.
//   2. `pending_` names exactly the updates that are applied here and not committed, and whose chain
//      this member has not lost.
//   3. An update is applied at a member only to the same version as at its predecessor, and copies
//      the same version of its base. Any other member gets the whole block.

#include "storaged/block/block_store.h"
#include "storaged/chain/bad_blocks.h"
#include "storaged/chain/block_turns.h"
#include "storaged/chain/chain_space.h"
#include "storaged/chain/forward.h"
#include "storaged/chain/request_windows.h"
#include "storaged/chain/view_keeper.h"

namespace dfs {

struct InstallPiece {
  BlockId block;
  StoredBlock state;  // committed, doubtful: unused
  uint32_t offset = 0;
  uint32_t hole = 0;  // bytes of zeros between the previous piece and this one
  Bytes data;
  kj::Array<uint64_t> sums;
  bool last = false;
  BlockLayout layout;
  kj::Own<Kept> kept;  // the bytes
};

class Updates final : private kj::TaskSet::ErrorHandler {
 public:
  Updates(Env& env, ViewKeeper& keeper, BlockStore& store, Forward& forward, BlockTurns& turns,
          BadBlocks& bad);
  ~Updates() noexcept(false);
  KJ_DISALLOW_COPY(Updates);

  kj::Promise<WriteAnswer> write(At at, kj::Own<Payload> payload);
  // At the head. REQUIRES: sums compared, fields within bounds, room in memory. Refusals: WRONG_EPOCH,
  // NOT_LIVE, WRONG_CLUSTER, NO_SPACE: nothing is done; STALE: below the window; CORRUPT: its old
  // bytes cannot be repaired yet; NO_BLOCK: lost and good bytes would have to share a unit (B5).
  // NOT_SUP: it is not plain and nothing is done; see StorageDaemon.update.
  // DISCONNECTED is thrown if the outcome is unknown: repeat it.
  kj::Promise<RoomAnswer> apply(At at, kj::Own<Payload> payload, BlockVersion version,
                                uint64_t baseEpoch);
  Task<Outcome<UnitSet>> install(At at, kj::Own<InstallPiece> piece);
  // The units that it has taken from other blocks here.
  kj::Promise<Errno> remove(At at, kj::Array<BlockId> blocks);
  // Extra ones, found by the predecessor during resync.
  Task<Errno> trim(At at, BlockId block, BlockVersion expected, uint32_t length);
  // At the head, as NodeControl.trim; throws as write(). update_trim.cc.

  kj::Promise<void> noneOfTheDead();
  // Resolves when no update of a session that is not live in the present view is uncommitted here
  // (C3).
  ChainSpace& space() { return space_; }
  size_t pendingCount() const { return pending_.size(); }
  bool isBlocked() const { return blocked_ != 0; }  // one of them, by a read-only chain (C13)
  uint64_t committedCount() const { return committed_; }
  uint64_t writesSeen() const { return writesSeen_; }  // of clients, at any place in a chain
  uint64_t wholeBlockCount() const { return wholeBlocks_; }

 private:
  struct Incoming : kj::Refcounted {
    uint64_t epoch = 0;  // of the chain
    uint64_t beganMs = 0;
    BlockVersion at;
    uint32_t next = 0;
    UnitSet shared;
    bool lostUnits = false;
    kj::Maybe<kj::Own<BlockInstall>> install;
  };
  class Pending;  // an entry of pending_, for as long as it lives

  Task<WriteAnswer> writeOnce(At at, kj::Own<Payload> payload);
  Task<WriteAnswer> writeInTurn(At at, kj::Own<Payload> payload);
  Task<void> ended(RequestId request, kj::Promise<WriteAnswer> answer);
  Task<WriteAnswer> repeated(At at, RequestId request, BlockId block);
  Task<RoomAnswer> applyOne(At at, kj::Own<Payload> payload, BlockVersion version,
                            uint64_t baseEpoch);
  Task<Errno> beginInstall(At at, BlockId block, StoredBlock state,
                           std::vector<SharedUnits> offers);
  Task<Errno> finishInstall(At at, kj::Own<InstallPiece> piece, kj::Own<Incoming> incoming);
  Task<Errno> removeAll(At at, kj::Array<BlockId> blocks);

  // update_loss.cc, at the head and in the block's turn. The references live in writeInTurn().
  Errno checkExtended(const Payload& payload);  // one that is not plain. NOT_SUP
  Task<Errno> takeLonger(BlockId block);  // from a serving member that has more of it
  static bool markGap(BlockWrite& write, uint32_t length, uint32_t validEnd);  // false: refused
  Task<Errno> repairAndApply(BlockWrite& write, const Payload& payload);

  struct EarlySend {
    // An update is forwarded while it is applied here, where that is right: its first try, made in that epoch.
    uint64_t epoch;
    kj::Promise<Errno> sent;
  };
  kj::Maybe<EarlySend> sendEarly(Payload& payload, BlockVersion version, uint64_t baseEpoch);
  Task<void> finish(BlockId block, kj::Maybe<kj::Own<Payload>> payload, BlockVersion version,
                    uint64_t baseEpoch, RequestId request, kj::Maybe<EarlySend> early);
  kj::Promise<Errno> beginSync(const Payload& payload);              // AGAIN: it asks for none
  bool isSyncedAfter(const Payload& payload, uint64_t epoch) const;  // at all later members
  Task<Errno> sendOn(NodeId next, kj::Maybe<kj::Own<Payload>> payload, BlockId block,
                     Forward::Step step, UnitSet lost);
  Task<void> releaseAbandoned();
  void viewChanged();
  void noteFresh(BlockId block, BlockVersion at);
  bool overtaken(BlockId block, BlockVersion at);
  void taskFailed(kj::Exception&& e) override;

  Env& env_;
  ViewKeeper& keeper_;
  BlockStore& store_;
  Forward& forward_;
  BlockTurns& turns_;
  BadBlocks& bad_;
  ChainSpace space_;

  std::map<BlockId, RequestId> pending_;
  Signal pendingLess_;
  size_t blocked_ = 0;
  std::map<ChainId, uint64_t> epochs_;  // as of the last view, to see chains move
  std::map<BlockId, kj::Own<Incoming>> incoming_;
  std::map<ChainId, std::map<BlockId, BlockVersion>> fresh_;
  // Live updates in the present epoch of chains in which this member is syncing: a delayed piece of
  // resync must not undo them.
  uint64_t committed_ = 0;
  uint64_t wholeBlocks_ = 0;
  RequestWindows windows_;  // holds running updates, so it goes before what they use
  uint64_t writesSeen_ = 0;
  kj::TaskSet tasks_;  // last: what runs uses the rest
};

class Updates::Pending {
 public:
  Pending(Updates& updates, BlockId block, RequestId request) : updates_(updates), block_(block) {
    updates_.pending_[block] = request;
  }
  ~Pending() noexcept(false) {
    updates_.pending_.erase(block_);
    updates_.pendingLess_.wake();
  }
  KJ_DISALLOW_COPY(Pending);

 private:
  Updates& updates_;
  const BlockId block_;
};

}  // namespace dfs
