// The pages of a file's versions and of a directory's deleted entries.

#include "common/text/time_text.h"
#include "tools/gateway/page/html.h"

namespace dfs::page {
namespace {

constexpr const char* kPastTable = R"(<table class="card files"><thead><tr><th scope="col">{}</th>
<th scope="col" class="size">Size</th><th scope="col">{}</th>
<th scope="col"><span class="unseen">Actions</span></th></tr></thead><tbody>{}</tbody></table>)";

constexpr const char* kPastPage = R"({}{}<h1>{}</h1><div id="view">{}</div>
<p class="quiet">{} <code>dfs keep</code> shows and sets what is kept, and for how long.</p>{})";

Html pastRow(const Context& context, const std::string& path, const PastEntry& past,
             const Html& firstCell, const Html& restore) {
  auto ended = past.at.empty() ? html(R"(<span class="badge ok">Current</span>)")
                               : moment(isoTime(past.until));
  if (!past.at.empty() && !past.by.empty()) ended += " by " + past.by;
  if (!past.movedTo.empty()) {
    ended += html(R"(<div class="moved">Moved to <a href="{}?versions"><bdi>{}</bdi></a></div>)",
                  urlOf(past.movedTo, false), past.movedTo);
  }
  Html actions;
  if (past.entry.kind == Kind::FILE)
    actions = downloadLink(urlOf(path, false, past.at), past.entry.name);
  if (context.writable && past.mayRestore && !past.at.empty()) actions += restore;
  return html("<tr>{}{}<td>{}</td><td class=\"actions\">{}</td></tr>\n", firstCell,
              sizeCell(past.entry), ended, actions);
}

}  // namespace

std::string versions(const Context& file, const std::vector<PastEntry>& newestFirst) {
  Html rows;
  for (auto& past : newestFirst) {
    auto modified = isoTime(past.entry.modified);
    auto first = html(R"(<th scope="row" class="name"><a href="{}">{}{}</a></th>)",
                      urlOf(file.path, past.entry.kind == Kind::DIRECTORY, past.at), icon("clock"),
                      moment(modified));
    rows += pastRow(
        file, file.path, past, first,
        restoreForm(file, file.path, past.at, "the version of " + modified, past.entry.kind));
  }
  return html(kPastPage, pageBegin(file, "Versions of " + file.path), crumbs(file, false),
              "Versions", html(kPastTable, "Modified", "Replaced or deleted", rows),
              "A version is kept when a file is replaced or rewritten. Changes in place create "
              "none. By default, versions that existed for less than a minute are removed after an "
              "hour.",
              pageEnd())
      .markup();
}

std::string deleted(const Context& directory, const std::vector<PastEntry>& newestFirst,
                    bool more) {
  Html rows;
  for (auto& past : newestFirst) {
    auto& entry = past.entry;
    auto path = directory.path + "/" + entry.name;
    auto url = entry.kind == Kind::DIRECTORY ? urlOf(path, true) + "?deleted"
                                             : urlOf(path, false) + "?versions";
    rows += pastRow(directory, path, past, nameCell(entry, url),
                    restoreForm(directory, path, "", entry.name, std::nullopt));
  }
  auto view =
      rows.empty()
          ? html(R"(<p class="card empty">No deleted files are kept in or below this folder.</p>)")
          : html(kPastTable, "Name", "Deleted", rows);
  if (more)
    view +=
        html(R"(<p class="banner warn">There are more: <code>dfs trash ls</code> lists all.</p>)");
  return html(kPastPage, pageBegin(directory, "Deleted in " + directory.path),
              crumbs(directory, true), "Deleted files", view,
              "A folder is restored with everything that was deleted along with it. By default, "
              "files that existed for less than a minute are kept for an hour.",
              pageEnd())
      .markup();
}

}  // namespace dfs::page
