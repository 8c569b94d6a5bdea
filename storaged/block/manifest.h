#pragma once
// The labels of cold blocks and of fragments (Z1, Z2). Persisted, and sent between stores;
// storaged/coding/block_coder_test.cc has the golden bytes.
//
// A block is padded with zeros and cut into at most kChunksMax chunks of whole units. Each data
// fragment is a run of chunks, and all fragments have the same size.
//
// Thread: any; values.

#include "common/cluster/fragment_size.h"
#include "storaged/block/block_store.h"

#include <optional>

namespace dfs {

struct Manifest {
  BlockId block;
  ErasureCode code;
  BlockVersion tag;  // The version that the block has when it becomes cold.
  uint32_t length = 0;
  UnitSet filled = {}, allocated = {};  // as in BlockStore
  std::vector<uint64_t> chunkSums = {};
  std::vector<uint64_t> fragmentSums = {};  // by position

  uint32_t chunkBytes() const { return chunkBytesOf(length); }
  uint32_t chunks() const { return chunksOf(length); }
  uint32_t fragmentBytes() const { return fragmentBytesOf(length, code); }

  std::string encode() const;
  static std::optional<Manifest> decode(const std::string& label);
  // Returns nothing if the label is malformed.
  static uint64_t idOf(const std::string& label);
  uint64_t id() const { return idOf(encode()); }  // Equal only for equal manifests.
};

struct FragmentLabel {
  Manifest manifest;
  uint8_t position = 0;
  uint64_t sealedIn = 0;
  // The chain's epoch in which the fragment was sealed (Z9), or 0 if it is not sealed.

  std::string encode() const;
  static std::optional<FragmentLabel> decode(const std::string& label);
};

inline std::string labelFromWire(Bytes data) {
  return {data.begin(), data.end()};
}

inline Bytes labelToWire(const std::string& label) {
  return kj::arrayPtr(label.data(), label.size()).asBytes();
}

bool isValidState(BlockId block, const StoredBlock& state);
// Returns whether the state has no label, or a manifest with this block's id and length.
std::optional<Manifest> manifestOf(BlockStore& store, BlockId block);
// Returns nothing if the block is not cold.

}  // namespace dfs
