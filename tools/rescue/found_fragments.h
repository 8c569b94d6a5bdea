#pragma once
// The fragments of cold blocks on the disks of stores that do not run, and their decoding (Z9).
// It remembers only under which keys each store keeps a chain's (storaged/cold/fragment_store.h).
//
// Thread: main's, outside the loop. Owner: FoundBlocks; the stores outlive it.
// Errors: none. What cannot be read counts as absent.

#include "storaged/block/manifest.h"

namespace dfs {

struct FragmentSet {
  // All that were found of one manifest. A position may occur several times.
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
  UnitSet good;  // they match the manifest; the others are zeros
};

DecodedBlock decodeFragments(const FragmentSet& set, kj::WaitScope& scope);

class FoundFragments {
 public:
  void add(const Uuid& uuid, BlockStore& store);

  std::map<uint64_t, FragmentSet> setsOf(BlockId block) const;  // by the id of the manifest
  kj::Maybe<BlockId> after(BlockId block) const;                // the next that has any

 private:
  struct KeyRange {  // of one position on one store
    Uuid holder;
    BlockStore* store;
    ChainId number;  // in place of the block's chain
  };
  std::multimap<ChainId, KeyRange> ranges_;
};

}  // namespace dfs
