#pragma once
// The blocks on the disks of stores that do not run: of each the newest copy, and where a unit of that is bad, another's.
// The fragments of one manifest count as a copy of the version from which they were made.
//
// Thread: main's, outside the loop. Owner: a rescue; the directories outlive it.

#include "common/cluster/view.h"
#include "tools/rescue/found_fragments.h"

namespace dfs {

struct FoundBlock {
  std::vector<kj::byte> bytes;  // zeros where nothing could be read
  enum Doubt {
    NONE,
    MAY_BE_OLDER,
    SHORT,
    DAMAGED,
    UNDECODABLE,
    MISSING
  } doubt = NONE;  // the worst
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
    std::optional<FragmentSet> cold = {};  // then the bytes come from these, and not from `store`
    BlockVersion contents() const;         // equal only for equal bytes
  };
  std::vector<Copy> recordsOf(BlockId block);  // replicas and manifests
  std::vector<Copy> copiesOf(BlockId block);  // the newest first
  bool served(const Uuid& store, ChainId chain) const;
  bool isSealed(const FragmentSet& set) const;  // so it was not overwritten (Z9)
  bool readInto(FoundBlock& found, const Copy& copy, BlockId block, uint32_t offset,
                uint32_t bytes);
  UnitSet readUnits(FoundBlock& found, const Copy& copy, BlockId block, const UnitSet& wanted);
  UnitSet decodeUnits(FoundBlock& found, const FragmentSet& set, const UnitSet& wanted);
  // Both return those that they have filled in.

  kj::WaitScope& scope_;
  std::vector<std::pair<Uuid, kj::Own<BlockStore>>> stores_;
  FoundFragments fragments_;
  View view_;
  bool viewIsLast_ = false;
};

}  // namespace dfs
