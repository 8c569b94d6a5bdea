#pragma once
// Limits on the load that a user or a machine may cause (docs/design/load.md).
//
// Thread: any; values only.

#include "common/base/load.h"

#include <array>
#include <map>

namespace dfs {

inline constexpr size_t kLoadLimitsMax = 256;
// The reply to every session renewal lists all limits.

inline constexpr size_t kLimitedNameBytesMax = 255;
inline constexpr uint64_t kLimitRateMax = uint64_t(1) << 50;

struct LoadLimit {
  // A limit applies to either a user or a machine.
  uint32_t uid = kUnknownUid;
  std::string machine = {};  // The machine's name in `dfs top`.
  LoadCounts perSec = {};    // A rate of zero is not limited.
  int64_t untilSec = 0;      // Unix time by the cluster's clock. Zero means no expiry.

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
// One client's share of each limit, or its use of that share. The key is a uid or kMachineShare.

inline constexpr uint32_t kMachineShare = kUnknownUid;

LoadShares fromWire(schema::LoadShares::Reader shares);
// Clamps the number of shares and their rates.

void toWire(const LoadShares& shares, schema::LoadShares::Builder to);

}  // namespace dfs
