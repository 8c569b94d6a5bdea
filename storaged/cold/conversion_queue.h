#pragma once
// The conversions that the leader has asked this head for (Z3). One runs at a time, and the
// chains take turns, so that a full cluster gains space on all its stores.
//
// Thread: the loop's. Owner: ColdData. Nothing is stored or retried: the leader asks again.

#include "storaged/cold/block_converter.h"

namespace dfs {

class ConversionQueue {
 public:
  static constexpr size_t kPerLaneMax = 1024;

  ConversionQueue(const ColdParts& parts, BlockConverter& converter)
      : parts_(parts), converter_(converter) {}
  KJ_DISALLOW_COPY(ConversionQueue);

  struct Conversion {
    BlockVersion expected;
    ErasureCode code;  // An empty code means conversion to replicas.
  };
  using Conversions = std::map<BlockId, Conversion>;
  struct Answer {
    std::vector<BlockId> unsuitable;
    Errno lastFailure = Errno::OK;
  };
  Task<Answer> replace(IdRange range, Conversions wanted);
  // Implements NodeControl.convert. REQUIRES: the blocks are in the range, which lies in one chain.
  void add(BlockId block, Conversion conversion);  // Does nothing if the conversion's lane is full.

 private:
  struct Lane {
    // A lane groups the conversions that the same obstacle would stop. A lane that is stuck holds
    // up no other.
    ChainId chain;
    ErasureCode from = {}, to = {};
    auto operator<=>(const Lane&) const = default;  // NOLINT(modernize-use-nullptr)
  };
  Lane laneOf(BlockId block, const Conversion& conversion);
  Task<void> work();
  Task<Errno> convert(BlockId block, Conversion conversion);

  const ColdParts parts_;
  BlockConverter& converter_;
  std::map<Lane, Conversions> queued_;  // No lane in here is empty.
  std::map<Lane, Errno> failures_;
  Lane last_;
  bool isWorking_ = false;
  BackgroundTasks tasks_{"the conversion of a block was interrupted"};
};

}  // namespace dfs
