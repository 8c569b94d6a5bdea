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
  // Rates per second. What the grouping sums over is empty.
  std::string machine;
  std::optional<uint32_t> uid;
  std::string program;
  double operations = 0, bytesRead = 0, bytesWritten = 0;
  double calls = 0;  // to the name server; only by machine
  LoadCounts userLimit = {}, machineLimit = {};  // 0: not limited
};

struct LoadView {
  LoadGrouping grouping;
  std::vector<LoadRow> rows;  // the busiest first
  uint64_t omitted = 0;       // clients that are less busy than all others
};

LoadView viewOfLoad(const status::ClusterLoad& load, LoadGrouping grouping,
                    std::optional<uint32_t> onlyUid);
// onlyUid: nothing of other users is in it.

using UserNamer = std::function<std::string(uint32_t uid)>;
std::string loadText(const LoadView& view, const UserNamer& nameOfUser, size_t rowsMax);
std::string loadJson(const LoadView& view, const UserNamer& nameOfUser);  // one line
nlohmann::ordered_json limitsJson(const LimitListing& listing, const UserNamer& nameOfUser);

}  // namespace dfs
