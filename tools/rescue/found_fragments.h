#pragma once
// Finds and decodes the fragments of cold blocks on the disks of stopped stores (Z9). It remembers
// only the ranges of keys under which each store keeps a chain's fragments
// (storaged/cold/fragment_store.h).
//
// Thread: main's, outside the loop. Owner: FoundBlocks; the stores outlive it.
// Errors: none. What cannot be read counts as absent.

#include "storaged/block/manifest.h"

namespace dfs {

struct FragmentSet {
  // All fragments that were found for one manifest. A position may occur several times.
  struct Fragment {
    Uuid holder;
    BlockStore* store;
    BlockId key;
    uint8_t position;
    bool isSealed;
  };
  Manifest manifest;
  std::vector<Fragment> fragments = {};
};

struct DecodedBlock {
  std::vector<kj::byte> bytes;
  UnitSet good;  // The units that match the manifest. The others are zeros.
};

DecodedBlock decodeFragments(const FragmentSet& set, kj::WaitScope& scope);

class FoundFragments {
 public:
  void add(const Uuid& uuid, BlockStore& store);

  std::map<uint64_t, FragmentSet> setsOf(BlockId block) const;  // By the id of the manifest.
  kj::Maybe<BlockId> after(BlockId block) const;  // Returns the next block with any fragment.

 private:
  struct KeyRange {  // The keys of one stripe position on one store.
    Uuid holder;
    BlockStore* store;
    ChainId number;  // The number that these keys have in place of the block's chain.
  };
  std::multimap<ChainId, KeyRange> ranges_;
};

}  // namespace dfs
