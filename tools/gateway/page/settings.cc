#include "tools/gateway/page/settings.h"

#include "common/text/time_text.h"
#include "tools/gateway/page/html.h"

namespace dfs::page {
namespace {

constexpr const char* kQuotaScopeField = R"(<label>Applies to<select name="each">
<option value="no">This folder</option><option value="yes">Each subfolder</option></select></label>)";

Html quotaSettings(const Context& directory, const FolderSettings& settings) {
  auto limit = [](uint64_t amount, Html (*text)(Fill)) {
    return amount == 0 ? Html("No limit") : text({amount});
  };
  auto& [bytes, inodes] = settings.usage;
  std::vector<Row> rows{{"In use", bytesGauge(bytes), inodesGauge(inodes)},
                        {settings.isDefault ? "Limit, from the parent folder" : "Limit",
                         limit(bytes.limit, bytesGauge), limit(inodes.limit, inodesGauge)},
                        {"Limit for each subfolder", limit(settings.eachBytes, bytesGauge),
                         limit(settings.eachInodes, inodesGauge)}};
  auto out = html("<h2>Quota</h2>{}", factsTable("Quota", {"", "Space", "Items"}, rows));
  if (!directory.writable) return out;
  auto fields = textField("Space", "bytes", "like 10G");
  fields += textField("Items", "inodes", "like 500k");
  fields += html(kQuotaScopeField);
  out += settingsForm(directory, urlOf(directory.path, true) + "?set-quota", fields, "Set quota");
  out +=
      html(R"(<p class="quiet">An empty field keeps its limit; <code>none</code> removes it.</p>)");
  return out;
}

Html scheduleSettings(const Context& directory, const FolderSettings& settings) {
  auto url = urlOf(directory.path, true) + "?set-schedule";
  std::vector<Row> rows;
  for (auto& one : settings.schedules) {
    auto every = exactDuration(one.everySec);
    auto fields = hiddenField("every", every);
    fields += hiddenField("keep", "none");
    rows.push_back({"Every " + every + (one.paused ? " (paused by a retention rule)" : ""),
                    std::to_string(one.keep), one.by,
                    directory.writable
                        ? removalForm(directory, url, fields, "the schedule every " + every)
                        : Html()});
  }
  auto out = html("<h2>Snapshot schedules</h2>");
  out += rows.empty() ? html(R"(<p class="quiet">This folder has no schedule of its own.</p>)")
                      : factsTable("Schedules", {"Interval", "Keeps", "Set by", ""}, rows);
  if (!directory.writable) return out;
  auto fields = textField("Every", "every", "like 1h or 7d");
  fields += textField("Snapshots to keep", "keep", "like 24");
  out += settingsForm(directory, url, fields, "Set schedule");
  out += html(R"(<p class="quiet">Keeping fewer deletes the oldest snapshots of that interval. )"
              "Removing a schedule leaves its snapshots.</p>");
  return out;
}

}  // namespace

std::string folderSettings(const Context& directory, const FolderSettings& settings) {
  return html(R"({}{}<h1>Quota and schedules</h1><div id="view">{}{}</div>{})",
              pageBegin(directory, "Settings of " + directory.path, Section::QUOTAS),
              crumbs(directory, true), quotaSettings(directory, settings),
              scheduleSettings(directory, settings), pageEnd())
      .markup();
}

}  // namespace dfs::page
