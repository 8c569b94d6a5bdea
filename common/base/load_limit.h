#pragma once
// Limits on the load that a user or a machine may cause (docs/design/load.md).
//
// Thread: any; values only.

#include "common/base/load.h"

#include <array>
#include <map>

namespace dfs {

inline constexpr size_t kLoadLimitsMax = 256;  // every renewal's reply lists them
inline constexpr size_t kLimitedNameBytesMax = 255;
inline constexpr uint64_t kLimitRateMax = uint64_t(1) << 50;

struct LoadLimit {
  // Of either a user or a machine.
  uint32_t uid = kUnknownUid;
  std::string machine = {};  // its name in `dfs top`
  LoadCounts perSec = {};    // 0: that rate is not limited
  int64_t untilSec = 0;      // since 1970, by the cluster's clock; 0: for good

  bool isValid() const;
  bool hasSubjectOf(const LoadLimit& other) const {
    return uid == other.uid && machine == other.machine;
  }
  bool hasRates() const { return perSec != LoadCounts(); }
  bool hasExpired(Time now) const { return untilSec != 0 && untilSec <= now.sec; }
  bool operator==(const LoadLimit&) const = default;
};

LoadLimit fromWire(schema::LoadLimit::Reader limit);
void toWire(const LoadLimit& limit, schema::LoadLimit::Builder to);

using LoadRates = std::array<double, 3>;  // per second, in the order of LoadCounts
LoadRates asRates(const LoadCounts& counts);

using LoadShares = std::map<uint32_t, LoadRates>;
// One client's part of each limit, or its use of that part: by uid, or kMachineShare.
inline constexpr uint32_t kMachineShare = kUnknownUid;

LoadShares fromWire(schema::LoadShares::Reader shares);  // bounds their number and their rates
void toWire(const LoadShares& shares, schema::LoadShares::Builder to);

}  // namespace dfs
