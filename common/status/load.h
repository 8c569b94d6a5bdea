#pragma once
// The reply to Admin.load: what the clients have done in about the last second. All figures are per second.
//
// Thread: any; values only.

#include "common/status/document.h"

#include <vector>

namespace dfs::status {

struct ProgramRates {
  std::optional<uint32_t> uid;  // none: unknown, or several users
  std::string program;          // empty: likewise
  double operations = 0, bytesRead = 0, bytesWritten = 0;
};

struct ClientRates {
  std::string machine;
  std::string what;  // its mount point or command
  double calls = 0;  // to the name server, which counts these itself
  std::vector<ProgramRates> programs;
};

struct LimitRates {
  std::optional<uint32_t> uid;  // none: it is a machine's
  std::string machine;
  uint64_t operations = 0, bytesRead = 0, bytesWritten = 0;  // 0: not limited
};

struct ClusterLoad {
  uint32_t schema = kSchema;
  std::vector<ClientRates> clients;  // those that are busy; the busiest first
  uint64_t omitted = 0;              // further ones
  std::vector<LimitRates> limits = {};
};

std::string toJson(const ClusterLoad& load);

}  // namespace dfs::status
