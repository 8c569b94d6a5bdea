#include "common/base/load_limit.h"

#include <algorithm>

namespace dfs {

bool LoadLimit::isValid() const {
  return (uid != kUnknownUid) == machine.empty() && machine.size() <= kLimitedNameBytesMax &&
         std::max({perSec.operations, perSec.bytesRead, perSec.bytesWritten}) <= kLimitRateMax;
}

LoadLimit fromWire(schema::LoadLimit::Reader limit) {
  auto machine = limit.getMachine().asChars();
  return {limit.getUid(),
          std::string(machine.begin(), machine.size()),
          {limit.getOperations(), limit.getBytesRead(), limit.getBytesWritten()},
          limit.getUntilSec()};
}

void toWire(const LoadLimit& limit, schema::LoadLimit::Builder to) {
  to.setUid(limit.uid);
  to.setMachine(kj::arrayPtr(limit.machine.data(), limit.machine.size()).asBytes());
  to.setOperations(limit.perSec.operations);
  to.setBytesRead(limit.perSec.bytesRead);
  to.setBytesWritten(limit.perSec.bytesWritten);
  to.setUntilSec(limit.untilSec);
}

LoadRates asRates(const LoadCounts& counts) {
  return {static_cast<double>(counts.operations), static_cast<double>(counts.bytesRead),
          static_cast<double>(counts.bytesWritten)};
}

LoadShares fromWire(schema::LoadShares::Reader shares) {
  auto bounded = [](double rate) {  // NaN too
    return rate > 0 ? std::min(rate, static_cast<double>(kLimitRateMax)) : 0.0;
  };
  LoadShares to;
  auto list = shares.getShares();
  for (unsigned i = 0; i < list.size() && i < kLoadLimitsMax; ++i) {
    to[list[i].getUid()] = {bounded(list[i].getOperations()), bounded(list[i].getBytesRead()),
                            bounded(list[i].getBytesWritten())};
  }
  return to;
}

void toWire(const LoadShares& shares, schema::LoadShares::Builder to) {
  auto list = to.initShares(shares.size());
  unsigned i = 0;
  for (auto& [uid, rates] : shares) {
    auto share = list[i++];
    share.setUid(uid);
    share.setOperations(rates[0]);
    share.setBytesRead(rates[1]);
    share.setBytesWritten(rates[2]);
  }
}

}  // namespace dfs
