#include "tools/status/load_text.h"

#include "common/base/load.h"
#include "common/text/name_text.h"
#include "common/text/size_text.h"
#include "common/text/table_text.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>
#include <map>

namespace dfs {
namespace {

constexpr size_t kOlderClientsNamed = 5;

double weightOfRow(const LoadRow& row) {
  return std::max(row.operations, row.calls) +
         (row.bytesRead + row.bytesWritten) / kBytesPerOperation;
}

std::string rateText(double rate) {
  return std::to_string(std::llround(std::min(rate, 1e18)));  // clients may claim anything
}

Cells loadCells(LoadGrouping grouping, Cells all) {
  // all: machine, user, program, three rates, calls.
  if (grouping == LoadGrouping::MACHINE) return {all[0], all[3], all[4], all[5], all[6]};
  if (grouping == LoadGrouping::USER) return {all[1], all[3], all[4], all[5]};
  all.pop_back();
  return all;
}

}  // namespace

LoadView viewOfLoad(const status::ClusterLoad& load, LoadGrouping grouping,
                    std::optional<uint32_t> onlyUid) {
  LoadView view{grouping, {}, {}, onlyUid ? 0 : load.omitted};
  std::map<std::tuple<std::string, std::optional<uint32_t>, std::string>, LoadRow> rows;
  for (auto& client : load.clients) {
    if (!onlyUid && !client.counts) view.uncounted.push_back(client);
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
    view.rows.push_back(row);
  }
  std::stable_sort(view.rows.begin(), view.rows.end(),
                   [](auto& a, auto& b) { return weightOfRow(a) > weightOfRow(b); });
  return view;
}

std::string loadText(const LoadView& view, const UserNamer& nameOfUser, size_t rowsMax) {
  std::vector<Cells> table{loadCells(
      view.grouping, {"MACHINE", "USER", "PROGRAM", "OPS/S", "READ/S", "WRITE/S", "CALLS/S"})};
  for (auto& row : view.rows) {
    if (table.size() > rowsMax) break;
    table.push_back(loadCells(
        view.grouping,
        {row.machine, row.uid ? nameOfUser(*row.uid) : "", row.program, rateText(row.operations),
         sizeText(row.bytesRead), sizeText(row.bytesWritten), rateText(row.calls)}));
  }
  auto text = view.rows.empty() ? "no program is using the cluster\n" : tableText(std::move(table));
  if (view.omitted > 0)
    text += counted(view.omitted, "less busy client is", "less busy clients are") + " left out\n";
  for (size_t i = 0; i < std::min(view.uncounted.size(), kOlderClientsNamed); ++i) {
    auto& client = view.uncounted[i];
    text += shown(client.machine + ":" + client.what) + " is too old to count by user; it makes " +
            rateText(client.calls) + " calls/s. Upgrade it, then run `dfs remount` there\n";
  }
  if (view.uncounted.size() > kOlderClientsNamed)
    text += "--json lists all " + std::to_string(view.uncounted.size()) + " older clients\n";
  return text;
}

std::string loadJson(const LoadView& view, const UserNamer& nameOfUser) {
  using Json = nlohmann::ordered_json;
  auto rows = Json::array(), uncounted = Json::array();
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
    rows.push_back(std::move(one));
  }
  for (auto& client : view.uncounted) {
    uncounted.push_back(
        {{"machine", client.machine}, {"mount", client.what}, {"callsPerSec", client.calls}});
  }
  return dumped(Json{{"schema", 1},
                     {"rows", rows},
                     {"uncounted", uncounted},
                     {"omittedClients", view.omitted}}) +
         "\n";
}

}  // namespace dfs
