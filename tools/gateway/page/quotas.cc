// The page of the quotas at and below a directory.

#include "tools/gateway/page/html.h"

namespace dfs::page {

std::string quotas(const Context& directory, const std::vector<Quota>& fullestFirst, bool more) {
  std::vector<Row> rows;
  rows.reserve(fullestFirst.size());
  for (auto& [path, usage] : fullestFirst) {
    rows.push_back({html(R"(<a href="{}"><bdi>{}</bdi></a>)", urlOf(path, true), path),
                    bytesGauge(usage.bytes), inodesGauge(usage.inodes)});
    if (directory.administers) rows.back().push_back(settingsLink(path));
  }
  Row heads{"Folder", "Space", "Items"};
  if (directory.administers) heads.emplace_back("Settings");
  auto view = rows.empty() ? html(R"(<p class="card empty">No quotas are set in this folder.</p>)")
                           : factsTable("Quotas", heads, rows);
  if (more) {
    view += html(R"(<p class="banner warn">These are the fullest. )"
                 "<code>dfs quota ls</code> lists all.</p>");
  }
  if (directory.administers) {
    view += html(R"(<form class="card fields" action="/">{})"
                 R"(<button class="primary">Open quota and schedules</button></form>)",
                 textField("Folder", "settings", "/home/alice", editable(directory.path)));
  }
  auto section = directory.administers ? Section::QUOTAS : Section::FILES;
  return html(R"({}{}<h1>Quotas</h1><div id="view">{}</div><p class="quiet">Administrators set )"
              R"(them with <code>dfs quota set</code>. )"
              R"(<a href="{}?sort=bytes&amp;order=desc">Show the largest folders</a></p>{})",
              pageBegin(directory, "Quotas in " + directory.path, section), crumbs(directory, true),
              view, urlOf(directory.path, true), pageEnd())
      .markup();
}

}  // namespace dfs::page
