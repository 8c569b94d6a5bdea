#pragma once
// What the block scan tells those who take part in it, and what they may ask of it.
//
// Thread: the loop's. A visitor outlives its BlockScanner.

#include "nameserver/cluster/store_blocks.h"
#include "nameserver/meta/block_uses.h"

#include <set>

namespace dfs {

struct ScannedBlock {
  // The metadata was read before the head was asked. Both may have changed since.
  struct Use : BlockUse {
    bool hasHoles = false;  // in the row of the present file
  };
  BlockId id;
  std::vector<Use> uses = {};             // at least one; more may be on the neighbouring pages
  StoredExtent head = {};                 // The chain's head has reported this.
};

struct ScanPage {
  // A range of one chain's block ids.
  ChainId chain;
  std::vector<ScannedBlock> blocks = {};  // those that rows use, in order
  std::optional<std::vector<BlockId>> unused = {};
  // Those that only a serving member has, in order. Known in one pass of each round.
};

struct ScanRequests {
  std::set<ChainId> changed;  // are scanned first, and catchUp() waits for them
  std::set<ChainId> watched;  // are scanned first, once a second if the budget allows
  bool all = false;           // every chain, at most every 20 s; asking once is enough
};

inline bool mayHaveOtherMembers(const ChainInfo& chain, uint64_t thanInEpoch) {
  // The new epochs of a backup or a removed snapshot change no member.
  return thanInEpoch == 0 || (chain.epoch - thanInEpoch) % kEpochStride != 0;
}

class BlockVisitor {
 public:
  virtual bool visitsInGracePeriod() const { return false; }  // S5
  virtual void request(ScanRequests& requests) {}             // is called twice a second
  virtual void begin(ChainId chain) {}                        // before a pass reads anything
  virtual kj::Promise<void> visit(const ScanPage& page) = 0;
  // A pass has at least one page, and shows its pages in order; those of other chains may come
  // between. The page outlives the promise. If any visitor throws, all see that range again.
  virtual void finish(ChainId chain) {}  // after the last page of a pass

 protected:
  ~BlockVisitor() noexcept(false) {}
};

}  // namespace dfs
