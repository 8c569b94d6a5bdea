#pragma once
// The load that clients cause: recent rates of each session, and totals for metrics
// (docs/design/load.md).
//
// Thread: the loop's. Memory only: a new leader starts from zero. Times are from Clock::bootMs().

#include "common/base/load.h"
#include "common/status/load.h"

#include <map>
#include <optional>

namespace dfs {

class SessionLoad {
  // Owner: its LiveSession.
 public:
  void called() { ++calls_; }
  void renewed(uint64_t nowMs, std::optional<LoadReport> report);
  // Call this when the session renews. It updates the call rate, and `report`, if the client has
  // sent one, replaces the previous report.

  uint64_t calls() const { return calls_; }
  status::ClientRates rates(uint64_t nowMs) const;
  // The rates are zero if the session has not renewed lately.

 private:
  uint64_t calls_ = 0;
  bool hasRenewed_ = false;
  uint64_t windowBeganMs_ = 0, callsBeforeWindow_ = 0;
  double callsPerSec_ = 0;
  std::optional<LoadReport> report_;
  uint64_t reportMs_ = 0;
};

class LoadTotals {
  // Owner: Sessions, for one term. Machines and users beyond the limits below are counted under
  // kOtherMachines or kUnknownUid.
 public:
  static constexpr size_t kMachinesMax = 1000;
  static constexpr size_t kUsersPerMachineMax = 64;
  static constexpr size_t kUsersMax = 2000;  // For all machines together.
  static constexpr const char* kOtherMachines = "(other)";

  struct Machine {
    uint64_t calls = 0;
    std::map<uint32_t, LoadCounts> users;
  };

  void called(const std::string& machine) { ++find(machine).calls; }
  void add(const std::string& machine, const LoadReport& report);
  const std::map<std::string, Machine>& machines() const { return machines_; }

 private:
  Machine& find(const std::string& name);

  std::map<std::string, Machine> machines_;
  size_t users_ = 0;
};

}  // namespace dfs
