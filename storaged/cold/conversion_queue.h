#pragma once
// The conversions that the leader has asked this head for (Z3). The chains take turns, so that a
// full cluster gains space on all its stores.
//
// Thread: the loop's. Owner: ColdData. Nothing is stored or retried: the leader asks again.

#include "storaged/cold/block_converter.h"

namespace dfs {

class ConversionQueue {
 public:
  static constexpr size_t kPerChainMax = 1024;

  ConversionQueue(const ColdParts& parts, BlockConverter& converter)
      : parts_(parts), converter_(converter) {}
  KJ_DISALLOW_COPY(ConversionQueue);

  struct Conversion {
    BlockVersion expected;
    ErasureCode code;  // none: to replicas
  };
  using Conversions = std::map<BlockId, Conversion>;
  Task<std::vector<BlockId>> replace(IdRange range, Conversions wanted);
  // As NodeControl.convert; returns the unsuitable ones. REQUIRES: they are in the range, of one chain.
  void add(BlockId block, Conversion conversion);  // unless its chain has too many
  Errno lastFailure(ChainId chain) { return failures_[chain]; }

 private:
  Task<void> work();
  Task<Errno> convert(BlockId block, Conversion conversion);
  bool hasRoomForReplicas();

  const ColdParts parts_;
  BlockConverter& converter_;
  std::map<ChainId, Conversions> queued_;  // none is empty
  std::map<ChainId, Errno> failures_;
  ChainId last_;
  size_t workers_ = 0;
  BackgroundTasks tasks_{"the conversion of a block was interrupted"};
};

}  // namespace dfs
