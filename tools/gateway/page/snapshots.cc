// The page of a directory's snapshots.

#include "common/text/size_text.h"
#include "common/text/time_text.h"
#include "tools/gateway/page/html.h"

namespace dfs::page {
namespace {

constexpr const char* kSnapshotTable = R"(<table class="card files"><thead><tr>
<th scope="col">Name</th><th scope="col" class="size">Size</th><th scope="col">Created</th>
<th scope="col"><span class="unseen">Actions</span></th></tr></thead><tbody>{}</tbody></table>)";

constexpr const char* kSnapshotPage = R"({}{}<h1>Snapshots</h1>{}<div id="view">{}</div>
<p class="quiet">A snapshot is a read-only copy of a folder at one moment. It holds space only for
data that was changed or deleted later. <code>dfs snapshot</code> also manages schedules.</p>{})";

Html snapshotRow(const Context& directory, const Snapshot& snapshot) {
  bool isDeleted = !snapshot.deletedFolder.empty();
  auto folder = isDeleted ? snapshot.deletedFolder : directory.path;
  auto url = isDeleted ? urlOf(folder, true, snapshot.name)
                       : urlOf(folder + "/.snap/" + snapshot.name, true);
  auto label = snapshot.name + (isDeleted ? " (of the deleted folder " + folder + ")" : "");
  auto size = snapshot.inherited
                  ? "Of a parent folder"
                  : sizeText(static_cast<double>(snapshot.bytes)) + ", holds up to " +
                        sizeText(static_cast<double>(snapshot.heldBytes));
  auto actions = downloadLink(url + (isDeleted ? "&archive" : "?archive"), snapshot.name);
  if (snapshot.shadowed) {
    label += ", hidden by another of this name";
    url.clear();
    actions = {};
  }
  auto created = moment(isoTime(snapshot.created));
  if (snapshot.onHold) created += html(R"( <span class="badge ok">Held</span>)");
  if (snapshot.inUse) created += html(R"( <span class="badge ok">In use</span>)");
  if (snapshot.removable && !snapshot.onHold)
    actions += actionButton("removeSnapshot", "delete", "Remove", snapshot.name);
  return html(
      R"(<tr data-name="{}" data-id="{}" data-folder="{}">{}<td class="size">{}</td><td>{}</td>)"
      "<td class=\"actions\">{}</td></tr>\n",
      escapeUrl(snapshot.name), std::to_string(snapshot.id), urlOf(folder, true),
      nameCell({label, Kind::DIRECTORY}, url), size, created, actions);
}

}  // namespace

std::string snapshots(const Context& directory, const std::vector<Snapshot>& newestFirst,
                      bool mayCreate) {
  Html rows;
  for (auto& snapshot : newestFirst) rows += snapshotRow(directory, snapshot);
  auto view = rows.empty() ? html(R"(<p class="card empty">This folder has no snapshots.</p>)")
                           : html(kSnapshotTable, rows);
  if (directory.administers)
    view += html(R"(<p><a href="{}?settings">Schedules</a></p>)", urlOf(directory.path, true));
  auto tools = html(R"(<div class="tools scripted"><button class="primary" )"
                    R"(data-do="createSnapshot">{}New snapshot</button></div>)",
                    icon("snapshot"));
  return html(kSnapshotPage, pageBegin(directory, "Snapshots of " + directory.path),
              crumbs(directory, true), mayCreate ? tools : Html(), view, pageEnd())
      .markup();
}

}  // namespace dfs::page
