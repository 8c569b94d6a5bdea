#pragma once
// The reply to Admin.load: what the clients have done in about the last second. All figures are per
// second.
//
// Thread: any; values only.

#include "common/status/document.h"

#include <vector>

namespace dfs::status {

struct ProgramRates {
  std::optional<uint32_t> uid;  // Absent if the user is unknown, or if there are several.
  std::string program;          // Empty if the program is unknown, or if there are several.
  double operations = 0, bytesRead = 0, bytesWritten = 0;
};

struct ClientRates {
  std::string machine;
  std::string what;  // The client's mount point or command.
  double calls = 0;  // Calls to the name server, which counts these itself.
  std::vector<ProgramRates> programs;
};

struct LimitRates {
  std::optional<uint32_t> uid;  // Absent if the limit applies to a machine.
  std::string machine;
  uint64_t operations = 0, bytesRead = 0, bytesWritten = 0;  // Zero means not limited.
};

struct ClusterLoad {
  uint32_t schema = kSchema;
  std::vector<ClientRates> clients;  // The clients that are busy, the busiest first.
  uint64_t omitted = 0;              // The number of further busy clients.
  std::vector<LimitRates> limits = {};
};

std::string toJson(const ClusterLoad& load);

}  // namespace dfs::status
