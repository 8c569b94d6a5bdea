#include "tools/gateway/page/load.h"

#include "common/text/limit_text.h"
#include "common/text/size_text.h"
#include "common/text/time_text.h"
#include "tools/gateway/page/html.h"

#include <algorithm>
#include <cmath>

namespace dfs::page {
namespace {

constexpr size_t kLoadRowsShown = 50;
constexpr const char* kLimitsUrl = "/.dfs/limits";

// The load comes last, so that its changing length does not move the controls.
constexpr const char* kLoadPage = R"({}<h1>Load and limits</h1>
<div id="limits" data-refreshed>{}</div>{}<h2>Load in the last second</h2>
<nav class="pages" aria-label="Grouping">{}</nav><div id="view" data-live>{}</div>{})";

constexpr const char* kLimitEditor = R"(<details><summary class="button">Set a limit</summary>{}
<p class="quiet">Name either a user or a machine. This replaces its whole limit: a rate that is left
empty is unlimited, and without a duration the limit stays.</p></details>)";

Html groupingLinks(LoadGrouping current) {
  auto link = [current](const char* by, LoadGrouping grouping) {
    return html(R"(<a class="button" href="/.dfs/load?by={}" aria-current="{}">By {}</a>)", by,
                grouping == current ? "true" : "false", by);
  };
  return html("{}{}{}", link("program", LoadGrouping::PROGRAM), link("user", LoadGrouping::USER),
              link("machine", LoadGrouping::MACHINE));
}

Row loadColumns(LoadGrouping grouping, Row all) {
  // all: user, machine, program, three rates, calls.
  if (grouping == LoadGrouping::MACHINE) return {all[1], all[3], all[4], all[5], all[6]};
  if (grouping == LoadGrouping::USER) return {all[0], all[3], all[4], all[5]};
  all.pop_back();
  return all;
}

Html loadTable(const LoadView& load, const UserNamer& nameOfUser) {
  auto rounded = [](double rate) { return std::to_string(std::llround(std::min(rate, 1e18))); };
  std::vector<Row> rows;
  for (auto& one : load.rows) {
    if (rows.size() == kLoadRowsShown) break;
    rows.push_back(
        loadColumns(load.grouping, {one.uid ? nameOfUser(*one.uid) : "Unknown", one.machine,
                                    one.program, rounded(one.operations), sizeText(one.bytesRead),
                                    sizeText(one.bytesWritten), rounded(one.calls)}));
  }
  auto heads = loadColumns(load.grouping,
                           {"User", "Machine", "Program", "Ops/s", "Read/s", "Write/s", "Calls/s"});
  auto out = rows.empty() ? html(R"(<p class="card empty">No program is using the cluster.</p>)")
                          : factsTable("Load", heads, rows);
  if (rows.size() < load.rows.size() || load.omitted > 0)
    out += html(R"(<p class="quiet">These are the busiest.</p>)");
  return out;
}

Html limitsTable(const Context& context, const LimitListing& limits, const UserNamer& nameOfUser) {
  std::vector<Row> rows;
  for (auto& [limit, hasClients] : limits.entries) {
    bool ofUser = limit.machine.empty();
    auto name = ofUser ? nameOfUser(limit.uid) : limit.machine;
    auto fields =
        ofUser ? hiddenField("user", std::to_string(limit.uid)) : hiddenField("machine", name);
    fields += hiddenField("ops", "none");
    rows.push_back({(ofUser ? "User " : "Machine ") + name + (hasClients ? "" : " (not connected)"),
                    limitText(limit.perSec),
                    limit.untilSec == 0 ? Html("Never") : moment(isoTime(limit.untilSec)),
                    context.writable
                        ? removalForm(context, kLimitsUrl, fields, "the limit of " + name)
                        : Html()});
  }
  if (rows.empty()) return html(R"(<p class="quiet">No limits are set.</p>)");
  return factsTable("Limits", {"Applies to", "Limit", "Expires", ""}, rows);
}

Html limitEditor(const Context& context) {
  auto fields = textField("User", "user", "name or uid");
  fields += textField("or machine", "machine", "name");
  fields += textField("Operations/s", "ops", "like 500");
  fields += textField("Read/s", "read", "like 50M");
  fields += textField("Write/s", "write", "like 20M");
  fields += textField("For", "for", "like 2h");
  return html(kLimitEditor, settingsForm(context, kLimitsUrl, fields, "Set"));
}

}  // namespace

std::string loadAndLimits(const Context& context, const LoadView& load, const LimitListing& limits,
                          const UserNamer& nameOfUser) {
  return html(kLoadPage, pageBegin(context, "Load", Section::LOAD),
              limitsTable(context, limits, nameOfUser),
              context.writable ? limitEditor(context) : Html(), groupingLinks(load.grouping),
              loadTable(load, nameOfUser), pageEnd())
      .markup();
}

}  // namespace dfs::page
