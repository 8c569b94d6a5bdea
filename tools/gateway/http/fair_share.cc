#include "tools/gateway/http/fair_share.h"

#include "tools/gateway/http/refusal.h"

namespace dfs::gateway {

FairShare::Slot::Slot(FairShare& share, Counts::iterator account)
    : share_(share), account_(account) {
  ++share_.used_;
  ++account_->second;
}

FairShare::Slot::~Slot() {
  --share_.used_;
  if (--account_->second == 0) share_.held_.erase(account_);
}

kj::Own<FairShare::Slot> FairShare::take(const std::string& account) {
  auto [entry, isFirst] = held_.try_emplace(account, 0);
  size_t ofOthers = kj::min(used_ - entry->second, slots_);
  if (!isFirst && entry->second >= shareOf(slots_ - ofOthers))
    refuse(429, "you have too many requests in progress; try again when some have finished");
  return kj::heap<Slot>(*this, entry);
}

}  // namespace dfs::gateway
