#include "nameserver/session/base/limit_shares.h"

#include <algorithm>

namespace dfs {
namespace {

bool limitAppliesOn(const LoadLimit& limit, const std::string& machine) {
  return limit.machine.empty() || limit.machine == machine;
}

double maxMinShare(double total, std::vector<double> others) {
  std::sort(others.begin(), others.end());
  auto sharers = static_cast<double>(others.size() + 1);
  for (auto used : others) {
    if (used * sharers >= total) break;
    total -= used;
    sharers -= 1;
  }
  return total / sharers;
}

}  // namespace

void LimitShares::report(const Client& client, const LoadShares& used,
                         const std::vector<LoadLimit>& limits, uint64_t nowMs) {
  forget(client.session);
  for (auto& limit : limits) {
    auto found = used.find(limit.uid);
    if (found != used.end() && limitAppliesOn(limit, client.machine))
      uses_[{limit.uid, limit.machine}][client.session] = {client.machine, found->second, nowMs};
  }
}

void LimitShares::forget(SessionId session) {
  for (auto& one : uses_) one.second.erase(session);
  std::erase_if(uses_, [](auto& one) { return one.second.empty(); });
}

LoadShares LimitShares::sharesOf(const Client& client, const std::vector<LoadLimit>& limits,
                                 uint64_t nowMs) const {
  LoadShares shares;
  for (auto& limit : limits) {
    if (!limitAppliesOn(limit, client.machine)) continue;
    auto& share = shares[limit.uid] = asRates(limit.perSec);
    auto found = uses_.find({limit.uid, limit.machine});
    for (size_t i = 0; i < share.size() && found != uses_.end(); ++i) {
      if (share[i] == 0) continue;
      std::map<std::string_view, double> byMachine;
      std::vector<double> here, elsewhere;
      for (auto& [session, use] : found->second) {
        if (session == client.session || nowMs >= use.reportedMs + kUseOutdatedMs) continue;
        if (use.machine == client.machine) {
          here.push_back(use.rates[i]);
        } else {
          byMachine[use.machine] += use.rates[i];
        }
      }
      elsewhere.reserve(byMachine.size());
      for (auto& one : byMachine) elsewhere.push_back(one.second);
      share[i] = maxMinShare(maxMinShare(share[i], std::move(elsewhere)), std::move(here));
    }
  }
  return shares;
}

}  // namespace dfs
