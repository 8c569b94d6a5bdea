#pragma once
// Writes the stripes and latecomers of some chains into a message, where they are listed separately
// from the chains. Thread: any.

#include "nameserver/meta/stripe_limits.h"

namespace dfs {

template <typename Builder>
void setStripes(Builder b, const std::vector<const ChainInfo*>& chains) {
  // If there are no stripes, the field stays absent.
  uint32_t count = 0;
  for (auto* chain : chains) count += chain->stripes.size();
  if (count == 0) return;
  auto list = b.initStripes(count);
  uint32_t i = 0;
  for (auto* chain : chains) {
    for (auto& stripe : chain->stripes) toWire(chain->id, stripe, list[i++]);
  }
}

template <typename Builder>
void setLatecomers(Builder b, const std::vector<const ChainInfo*>& chains) {
  // If there are no latecomers, the field stays absent.
  uint32_t count = 0;
  for (auto* chain : chains) count += chain->latecomers.size();
  if (count == 0) return;
  auto list = b.initLatecomers(count);
  uint32_t i = 0;
  for (auto* chain : chains) {
    for (auto& late : chain->latecomers) {
      list[i].setChain(static_cast<uint32_t>(chain->id.value));
      list[i].setNode(static_cast<uint32_t>(late.node.value));
      list[i++].setEpoch(late.epoch);
    }
  }
}

}  // namespace dfs
