#include "tools/status/load_text.h"

#include "common/text/limit_text.h"
#include "common/text/name_text.h"
#include "common/text/size_text.h"
#include "common/text/table_text.h"
#include "common/text/time_text.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>
#include <map>

namespace dfs {
namespace {

double weightOfRow(const LoadRow& row) {
  return std::max(row.operations, row.calls) +
         (row.bytesRead + row.bytesWritten) / kBytesPerOperation;
}

std::string rateText(double rate) {
  return std::to_string(std::llround(std::min(rate, 1e18)));  // clients may claim anything
}

Cells loadCells(LoadGrouping grouping, Cells all) {
  // all: machine, user, program, three rates, calls, limit.
  if (grouping == LoadGrouping::MACHINE) return {all[0], all[3], all[4], all[5], all[6], all[7]};
  if (grouping == LoadGrouping::USER) return {all[1], all[3], all[4], all[5], all[7]};
  all.erase(all.begin() + 6);
  return all;
}

std::string limitCell(const LoadRow& row) {
  auto user = limitText(row.userLimit), machine = limitText(row.machineLimit);
  if (machine.empty()) return user;
  return user + (user.empty() ? "" : "; ") + "machine: " + machine;
}

nlohmann::ordered_json limitRatesJson(const LoadCounts& perSec) {
  using Json = nlohmann::ordered_json;
  if (perSec == LoadCounts()) return nullptr;
  auto orNull = [](uint64_t rate) { return rate == 0 ? Json() : Json(rate); };
  return {{"operationsPerSec", orNull(perSec.operations)},
          {"bytesReadPerSec", orNull(perSec.bytesRead)},
          {"bytesWrittenPerSec", orNull(perSec.bytesWritten)}};
}

}  // namespace

LoadView viewOfLoad(const status::ClusterLoad& load, LoadGrouping grouping,
                    std::optional<uint32_t> onlyUid) {
  LoadView view{grouping, {}, onlyUid ? 0 : load.omitted};
  std::map<std::tuple<std::string, std::optional<uint32_t>, std::string>, LoadRow> rows;
  for (auto& client : load.clients) {
    if (!onlyUid && grouping == LoadGrouping::MACHINE)
      rows[{client.machine, std::nullopt, ""}].calls += client.calls;
    for (auto& one : client.programs) {
      if (onlyUid && one.uid != onlyUid) continue;
      auto& row = rows[{grouping == LoadGrouping::USER ? "" : client.machine,
                        grouping == LoadGrouping::MACHINE ? std::nullopt : one.uid,
                        grouping == LoadGrouping::PROGRAM ? one.program : ""}];
      row.operations += one.operations;
      row.bytesRead += one.bytesRead;
      row.bytesWritten += one.bytesWritten;
    }
  }
  for (auto& [key, row] : rows) {
    std::tie(row.machine, row.uid, row.program) = key;
    for (auto& limit : load.limits) {
      LoadCounts perSec{limit.operations, limit.bytesRead, limit.bytesWritten};
      if (limit.uid && limit.uid == row.uid) row.userLimit = perSec;
      if (!limit.uid && limit.machine == row.machine) row.machineLimit = perSec;
    }
    view.rows.push_back(row);
  }
  std::stable_sort(view.rows.begin(), view.rows.end(),
                   [](auto& a, auto& b) { return weightOfRow(a) > weightOfRow(b); });
  return view;
}

std::string loadText(const LoadView& view, const UserNamer& nameOfUser, size_t rowsMax) {
  std::vector<Cells> table{loadCells(view.grouping, {"MACHINE", "USER", "PROGRAM", "OPS/S",
                                                     "READ/S", "WRITE/S", "CALLS/S", "LIMIT"})};
  for (auto& row : view.rows) {
    if (table.size() > rowsMax) break;
    table.push_back(loadCells(view.grouping,
                              {row.machine, row.uid ? nameOfUser(*row.uid) : "", row.program,
                               rateText(row.operations), sizeText(row.bytesRead),
                               sizeText(row.bytesWritten), rateText(row.calls), limitCell(row)}));
  }
  auto text = view.rows.empty() ? "no program is using the cluster\n" : tableText(std::move(table));
  if (view.omitted > 0)
    text += counted(view.omitted, "less busy client is", "less busy clients are") + " left out\n";
  return text;
}

std::string loadJson(const LoadView& view, const UserNamer& nameOfUser) {
  using Json = nlohmann::ordered_json;
  auto rows = Json::array();
  for (auto& row : view.rows) {
    Json one;
    if (view.grouping != LoadGrouping::USER) one["machine"] = row.machine;
    if (view.grouping != LoadGrouping::MACHINE) {
      one["uid"] = row.uid ? Json(*row.uid) : Json();
      one["user"] = row.uid ? Json(nameOfUser(*row.uid)) : Json();
    }
    if (view.grouping == LoadGrouping::PROGRAM) one["program"] = row.program;
    one["operationsPerSec"] = row.operations;
    one["bytesReadPerSec"] = row.bytesRead;
    one["bytesWrittenPerSec"] = row.bytesWritten;
    if (view.grouping == LoadGrouping::MACHINE) one["callsPerSec"] = row.calls;
    if (view.grouping != LoadGrouping::MACHINE) one["userLimit"] = limitRatesJson(row.userLimit);
    if (view.grouping != LoadGrouping::USER) one["machineLimit"] = limitRatesJson(row.machineLimit);
    rows.push_back(std::move(one));
  }
  // The two empty lists are part of the documented schema.
  return dumped(Json{{"schema", 1},
                     {"rows", rows},
                     {"uncounted", Json::array()},
                     {"olderClients", Json::array()},
                     {"omittedClients", view.omitted}}) +
         "\n";
}

nlohmann::ordered_json limitsJson(const LimitListing& listing, const UserNamer& nameOfUser) {
  using Json = nlohmann::ordered_json;
  auto orNull = [](uint64_t rate) { return rate == 0 ? Json() : Json(rate); };
  auto limits = Json::array();
  for (auto& [limit, hasClients] : listing.entries) {
    bool isUser = limit.machine.empty();
    limits.push_back({{"uid", isUser ? Json(limit.uid) : Json()},
                      {"user", isUser ? Json(nameOfUser(limit.uid)) : Json()},
                      {"machine", isUser ? Json() : Json(limit.machine)},
                      {"operationsPerSec", orNull(limit.perSec.operations)},
                      {"bytesReadPerSec", orNull(limit.perSec.bytesRead)},
                      {"bytesWrittenPerSec", orNull(limit.perSec.bytesWritten)},
                      {"expires", limit.untilSec == 0 ? Json() : Json(isoTime(limit.untilSec))}});
  }
  // The empty list is part of the documented schema.
  return {{"schema", 1}, {"limits", limits}, {"olderClients", Json::array()}};
}

}  // namespace dfs
