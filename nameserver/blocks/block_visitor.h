#pragma once
// What the block scan tells its visitors, and what they may ask of it.
//
// Thread: the loop's. A visitor outlives its BlockScanner.

#include "nameserver/cluster/store_blocks.h"
#include "nameserver/meta/block_uses.h"

#include <set>

namespace dfs {

struct ScannedBlock {
  // The metadata was read before the head was asked. Both may have changed since.
  struct Use : BlockUse {
    bool hasHoles = false;  // The live file's block map entry has holes.
  };
  BlockId id;
  std::vector<Use> uses = {};  // At least one. More may be on the neighbouring pages.
  StoredExtent head = {};      // What the chain's head has reported.
};

struct ScanPage {
  // A range of one chain's block ids.
  ChainId chain;
  std::vector<ScannedBlock> blocks = {};  // The blocks that block maps use, in order.
  std::optional<std::vector<BlockId>> unused = {};
  // The blocks that a serving member has but no block map uses, in order. Set only in one pass of
  // each round.
};

struct ScanRequests {
  std::set<ChainId> changed;  // These are scanned first, and catchUp() waits for them.
  std::set<ChainId> watched;  // These are scanned first, once a second if the budget allows.
  bool all = false;           // Scans every chain, at most every 20 s. Asking once is enough.
};

inline bool mayHaveOtherMembers(const ChainInfo& chain, uint64_t thanInEpoch) {
  // The new epochs of a backup or a removed snapshot change no member.
  return thanInEpoch == 0 || (chain.epoch - thanInEpoch) % kEpochStride != 0;
}

class BlockVisitor {
 public:
  virtual bool visitsInGracePeriod() const { return false; }
  // Returns whether to visit while a new leader waits for sessions to reclaim (S5).
  virtual void request(ScanRequests& requests) {}  // Called twice a second.
  virtual void begin(ChainId chain) {}             // Called before a pass reads anything.
  virtual kj::Promise<void> visit(const ScanPage& page) = 0;
  // A pass has at least one page, and shows its pages in order; pages of other chains may come in
  // between. The page outlives the promise. If any visitor throws, all visitors see that range
  // again.
  virtual void finish(ChainId chain) {}  // Called after the last page of a pass.

 protected:
  ~BlockVisitor() noexcept(false) {}
};

}  // namespace dfs
