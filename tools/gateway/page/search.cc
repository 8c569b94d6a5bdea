#include "tools/gateway/page/search.h"

#include "common/text/size_text.h"
#include "common/text/time_text.h"
#include "tools/gateway/page/html.h"
#include "tools/gateway/page/pager.h"

#include <algorithm>

namespace dfs::page {
namespace {

constexpr const char* kSearchPage = R"({}{}<h1>Find</h1>
<form class="card fields" role="search" action="{}">{}<label>Name, in this folder and all below it
<input type="search" name="find" value="{}" placeholder="like report or *.pdf" required {}></label>
<button class="primary">Find</button></form><div id="view">{}</div>{})";

constexpr const char* kFoundTable = R"(<table class="card files"><thead><tr>
<th scope="col">Name</th><th scope="col" class="size">Size</th><th scope="col">Modified</th>
<th scope="col"><span class="unseen">Actions</span></th></tr></thead><tbody>{}</tbody></table>)";

Html foundRow(const Context& directory, const Entry& entry) {
  auto path = directory.path + "/" + entry.name;
  auto url = urlOf(path, entry.kind == Kind::DIRECTORY, directory.at);
  auto actions = entry.kind == Kind::FILE ? downloadLink(url, entry.name) : Html();
  actions += html(R"(<a class="icon" href="{}" title="Open its folder">{}</a>)",
                  urlOf(path.substr(0, path.rfind('/')), true, directory.at), icon("folder"));
  return html("<tr>{}{}<td>{}</td><td class=\"actions\">{}</td></tr>\n",
              nameCell(entry, entry.kind == Kind::OTHER ? "" : url), sizeCell(entry),
              moment(isoTime(entry.modified)), actions);
}

}  // namespace

NamePattern::NamePattern(std::string_view text) : parts_(1) {
  for (auto character : caseFolded(text)) {
    if (character == U'*') {
      parts_.emplace_back();
    } else {
      parts_.back() += character;
    }
  }
  if (parts_.size() == 1) parts_ = {U"", parts_[0], U""};
}

bool NamePattern::matches(std::string_view name) const {
  auto folded = caseFolded(name);
  if (!folded.starts_with(parts_.front())) return false;
  size_t at = 0;
  for (size_t i = 0; i + 1 < parts_.size(); ++i) {
    at = folded.find(parts_[i], at);
    if (at == folded.npos) return false;
    at += parts_[i].size();
  }
  return std::u32string_view(folded).substr(at).ends_with(parts_.back());
}

std::string searchResult(const Context& directory, SearchResult result) {
  std::sort(result.entries.begin(), result.entries.end(),
            [byName = Paging()](auto& a, auto& b) { return byName.precedes(a, b); });
  Html rows, view;
  for (auto& entry : result.entries) rows += foundRow(directory, entry);
  if (result.more) {
    view += html(R"(<p class="banner warn">The search stopped early, so there may be more. )"
                 "Search in a subfolder, or for a longer name.</p>");
  }
  if (!rows.empty()) view += html(kFoundTable, rows);
  auto summary = counted(result.entries.size(), "name matches.", "names match.");
  if (result.closedFolders > 0)
    summary += " You may not read " + counted(result.closedFolders, "folder.", "folders.");
  if (!result.text.empty()) view += html(R"(<p class="quiet">{}</p>)", summary);
  return html(kSearchPage, pageBegin(directory, "Find in " + directory.path),
              crumbs(directory, true), urlOf(directory.path, true),
              directory.at.empty() ? Html() : hiddenField("at", directory.at), result.text,
              result.text.empty() ? "autofocus" : "", view, pageEnd())
      .markup();
}

}  // namespace dfs::page
