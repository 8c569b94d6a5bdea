#pragma once
// Reads blocks from the disks of stopped stores. It takes the newest copy of each block, and takes
// a unit that is bad there from another copy. The fragments of one manifest count as a copy of the
// version from which they were made.
//
// Thread: main's, outside the loop. Owner: a rescue; the directories outlive it.

#include "common/cluster/view.h"
#include "tools/rescue/found_fragments.h"

namespace dfs {

struct FoundBlock {
  std::vector<kj::byte> bytes;  // Has zeros where nothing could be read.
  enum Doubt { NONE, MAY_BE_OLDER, SHORT, DAMAGED, UNDECODABLE, MISSING } doubt = NONE;
  // `doubt` is the worst that applies.
};

class FoundBlocks {
 public:
  explicit FoundBlocks(kj::WaitScope& scope) : scope_(scope) {}

  Uuid add(Env& store);
  // Adds a store, and returns the id of its cluster. Throws with a message for the user if the
  // store cannot be opened.

  void judgeBy(View view, bool isLast);
  // Sets the cluster view by which copies are judged: a copy on a store that did not serve in
  // `view` may be outdated. Unless `isLast` says that this was the cluster's last view, a chain may
  // have moved to any other store since.

  FoundBlock read(BlockId block, uint32_t bytesMax);
  StoredBlock newest(BlockId block);  // Returns all zeros if no store has the block.
  bool has(const Uuid& store) const;
  kj::Maybe<BlockId> after(BlockId block);  // Returns the next block that any store has.

 private:
  struct Copy {
    BlockStore* store;
    StoredBlock state;
    bool served;
    std::optional<FragmentSet> cold = {};
    // If it is set, the bytes come from these fragments, and not from `store`.

    BlockVersion contents() const;  // Two copies have equal results only if they have equal bytes.
  };
  std::vector<Copy> recordsOf(BlockId block);  // Returns the replicas and manifests.
  std::vector<Copy> copiesOf(BlockId block);   // Returns the newest copy first.
  bool served(const Uuid& store, ChainId chain) const;
  bool isSealed(const FragmentSet& set) const;
  // Returns true if enough fragments are sealed to show that the block was not overwritten (Z9).

  bool readInto(FoundBlock& found, const Copy& copy, BlockId block, uint32_t offset,
                uint32_t bytes);
  UnitSet readUnits(FoundBlock& found, const Copy& copy, BlockId block, const UnitSet& wanted);
  UnitSet decodeUnits(FoundBlock& found, const FragmentSet& set, const UnitSet& wanted);
  // Both return the units that they have filled in.

  kj::WaitScope& scope_;
  std::vector<std::pair<Uuid, kj::Own<BlockStore>>> stores_;
  FoundFragments fragments_;
  View view_;
  bool viewIsLast_ = false;
};

}  // namespace dfs
