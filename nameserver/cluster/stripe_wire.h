#pragma once
// Writes the stripes of some chains into a message. Thread: any.

#include "nameserver/meta/stripe_limits.h"

namespace dfs {

template <typename Builder>
void setStripes(Builder b, const std::vector<const ChainInfo*>& chains) {
  // Without any, the field stays absent.
  uint32_t count = 0;
  for (auto* chain : chains) count += chain->stripes.size();
  if (count == 0) return;
  auto list = b.initStripes(count);
  uint32_t i = 0;
  for (auto* chain : chains) {
    for (auto& stripe : chain->stripes) toWire(chain->id, stripe, list[i++]);
  }
}

}  // namespace dfs
