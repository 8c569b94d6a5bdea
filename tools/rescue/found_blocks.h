#pragma once
// The blocks on the disks of stores that do not run: of each the newest copy, and where a unit of that is bad, another's.
//
// Thread: main's, outside the loop. Owner: a rescue; the directories outlive it.

#include "common/cluster/view.h"
#include "storaged/block/block_store.h"

namespace dfs {

struct FoundBlock {
  std::vector<kj::byte> bytes;  // zeros where nothing could be read
  enum Doubt { NONE, MAY_BE_OLDER, SHORT, DAMAGED, MISSING } doubt = NONE;  // the worst
};

class FoundBlocks {
 public:
  explicit FoundBlocks(kj::WaitScope& scope) : scope_(scope) {}

  Uuid add(Env& store);  // its cluster. Throws with a sentence if it cannot be opened
  void judgeBy(View view, bool isLast);
  // A copy on a store that did not serve in it may be older. Unless it is the last one, a chain may have moved to any other store since.

  FoundBlock read(BlockId block, uint32_t bytesMax);
  StoredBlock newest(BlockId block);  // all zero if there is none
  bool has(const Uuid& store) const;
  kj::Maybe<BlockId> after(BlockId block);  // the next that any store has

 private:
  struct Copy {
    BlockStore* store;
    StoredBlock state;
    bool served;
  };
  std::vector<Copy> copiesOf(BlockId block);  // the newest first
  bool served(const Uuid& store, ChainId chain) const;
  bool readInto(FoundBlock& found, const Copy& copy, BlockId block, uint32_t offset,
                uint32_t bytes);

  kj::WaitScope& scope_;
  std::vector<std::pair<Uuid, kj::Own<BlockStore>>> stores_;
  View view_;
  bool viewIsLast_ = false;
};

}  // namespace dfs
