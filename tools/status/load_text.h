#pragma once
// The rows of `dfs top`, and their table and JSON; the JSON of limits.
//
// Thread: any; values only.

#include "common/base/limit_listing.h"
#include "common/status/load.h"

#include <nlohmann/json_fwd.hpp>

#include <functional>

namespace dfs {

enum class LoadGrouping { PROGRAM, USER, MACHINE };

struct LoadRow {
  // The rates are per second. The fields that the grouping sums over are empty.
  std::string machine;
  std::optional<uint32_t> uid;
  std::string program;
  double operations = 0, bytesRead = 0, bytesWritten = 0;
  double calls = 0;  // Calls to the name server. Only the grouping by machine has them.
  LoadCounts userLimit = {}, machineLimit = {};  // Zero means no limit.
};

struct LoadView {
  LoadGrouping grouping;
  std::vector<LoadRow> rows;  // The busiest comes first.
  uint64_t omitted = 0;  // How many clients are left out, being less busy than all listed ones.
};

LoadView viewOfLoad(const status::ClusterLoad& load, LoadGrouping grouping,
                    std::optional<uint32_t> onlyUid);
// With `onlyUid`, the result has nothing about other users.

using UserNamer = std::function<std::string(uint32_t uid)>;
std::string loadText(const LoadView& view, const UserNamer& nameOfUser, size_t rowsMax);
std::string loadJson(const LoadView& view, const UserNamer& nameOfUser);  // Returns one line.
nlohmann::ordered_json limitsJson(const LimitListing& listing, const UserNamer& nameOfUser);

}  // namespace dfs
