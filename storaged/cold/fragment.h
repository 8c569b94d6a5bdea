#pragma once
// How stores name and describe fragments to each other.
//
// Thread: any; values.

#include "common/cluster/stripe.h"
#include "storaged/block/manifest.h"

#include <rpc-schema/storage.capnp.h>

namespace dfs {

struct FragmentRef {
  BlockId block;
  ErasureCode code;
  uint8_t position = 0;
  uint64_t manifest = 0;  // The manifest's id.
  bool operator==(const FragmentRef&) const = default;

  static FragmentRef of(const Manifest& manifest, uint8_t position) {
    return {manifest.block, manifest.code, position, manifest.id()};
  }
  StripePosition place() const { return {{block.chain(), code}, position}; }
};

struct FragmentState {
  // As in schema::FragmentState.
  FragmentRef ref;
  BlockVersion tag;
  uint64_t sealedIn = 0;
  bool isBad = false;
  BlockId key = {};

  bool isSealedInGenerationOf(uint64_t epoch) const {
    // Returns whether the seal is from the same recovery generation (N6) as `epoch`.
    return sealedIn != 0 && leapOf(sealedIn, kVersionBits) == leapOf(epoch, kVersionBits);
  }
};

using FragmentRoom = schema::Fragments::Room;

struct FragmentRange {
  // As in schema::Fragments::Range.
  uint64_t digest = 0, chainState = 0;
  uint32_t coldBlocks = 0;
  bool operator==(const FragmentRange&) const = default;
};
using FragmentRanges = std::map<BlockId, FragmentRange>;  // Keyed by the first id of each range.

struct FragmentSummary {
  FragmentRanges ranges;
  BlockId upTo;
};

inline FragmentRanges fromWire(capnp::List<schema::Fragments::Range>::Reader list) {
  FragmentRanges ranges;
  for (auto r : list)
    ranges[BlockId(r.getFirst())] = {r.getDigest(), r.getChainState(), r.getColdBlocks()};
  return ranges;
}

inline void toWire(const FragmentRanges& ranges,
                   capnp::List<schema::Fragments::Range>::Builder list) {
  uint32_t i = 0;
  for (const auto& [first, range] : ranges) {
    auto b = list[i++];
    b.setFirst(first.value);
    b.setDigest(range.digest);
    b.setChainState(range.chainState);
    b.setColdBlocks(range.coldBlocks);
  }
}

struct FragmentPage {
  std::vector<FragmentState> fragments;
  bool atEnd = false;  // If false, the page has at least one fragment.
};

template <typename Reader> FragmentRef refFromWire(Reader r) {
  return {BlockId(r.getBlock()), fromWire(r.getCode()), r.getPosition(), r.getManifest()};
}

template <typename Builder> void refToWire(const FragmentRef& ref, Builder b) {
  b.setBlock(ref.block.value);
  toWire(ref.code, b.initCode());
  b.setPosition(ref.position);
  b.setManifest(ref.manifest);
}

inline FragmentState fromWire(schema::FragmentState::Reader r) {
  return {refFromWire(r), {r.getTagEpoch(), r.getTagVersion()}, r.getSealedIn(), r.getBad()};
}

template <typename Results> void pageToWire(const FragmentPage& page, Results results) {
  results.setAtEnd(page.atEnd);
  auto list = results.initFragments(page.fragments.size());
  for (uint32_t i = 0; i < list.size(); ++i) {
    const auto& one = page.fragments[i];
    refToWire(one.ref, list[i]);
    list[i].setTagEpoch(one.tag.epoch);
    list[i].setTagVersion(one.tag.version);
    list[i].setSealedIn(one.sealedIn);
    list[i].setBad(one.isBad);
    list[i].setKey(one.key.value);
  }
}

}  // namespace dfs
