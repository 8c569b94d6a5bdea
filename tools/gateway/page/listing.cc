// The page of a directory.

#include "common/time_text.h"
#include "tools/gateway/page/html.h"

#include <strings.h>

#include <algorithm>

namespace dfs::page {
namespace {

constexpr const char* kChanges = R"(
<form id="upload" class="plain" method="post" enctype="multipart/form-data" action="{}">
<input type="file" name="file" multiple required aria-label="Files to upload">
<button class="primary">Upload</button></form>
<button class="primary scripted" data-do="upload">{}Upload</button>
<button class="scripted" data-do="folder">{}New folder</button>)";

constexpr const char* kWaysBack = R"(
<a class="button" href="{}?deleted">{}Deleted files</a>
<details><summary class="button">{}Go back in time</summary>
<form id="travel" class="card" action="{}"><label>Show this folder as it was at
<input type="datetime-local" name="at" step="1" required></label>
<button class="primary">Show</button></form></details>)";

constexpr const char* kTableBegin = R"(
<ul id="uploads" class="card" aria-label="Uploads"></ul>
<div id="view"><table class="card files" id="listing"><thead><tr>
<th scope="col" data-sort="name">Name</th><th scope="col" class="size" data-sort="bytes">Size</th>
<th scope="col" data-sort="modified">Modified</th>
<th scope="col"><span class="unseen">Actions</span></th></tr></thead><tbody>
)";

bool offersChanges(const Context& context) {
  return context.writable && context.at.empty();
}

bool comesFirst(const Entry& a, const Entry& b) {
  if ((a.kind == Kind::DIRECTORY) != (b.kind == Kind::DIRECTORY)) return a.kind == Kind::DIRECTORY;
  int order = strcasecmp(a.name.c_str(), b.name.c_str());
  return order != 0 ? order < 0 : a.name < b.name;
}

Html actionButton(const char* action, const char* label, const std::string& name) {
  return html(
      R"(<button class="icon scripted" data-do="{}" title="{}" aria-label="{} {}">{}</button>)",
      action, label, label, name, icon(action));
}

Html entryRow(const Context& context, const Entry& entry) {
  auto path = context.path + "/" + entry.name;
  auto url = urlOf(path, entry.kind == Kind::DIRECTORY, context.at);
  Html actions;
  if (entry.kind == Kind::FILE) {
    actions += downloadLink(url, entry.name);
    actions += html(R"(<a class="icon" href="{}?versions" title="Versions" )"
                    R"(aria-label="Versions of {}">{}</a>)",
                    urlOf(path, false), entry.name, icon("clock"));
  }
  if (offersChanges(context)) {
    actions += actionButton("rename", "Rename", entry.name);
    actions += actionButton("delete", "Delete", entry.name);
  } else if (context.writable) {
    actions += restoreForm(path, context.at, entry.name);
  }
  return html(R"(<tr data-name="{}" data-bytes="{}" data-modified="{}">{}{}<td>{}</td>)"
              "<td class=\"actions\">{}</td></tr>\n",
              escapeUrl(entry.name), std::to_string(entry.bytes), std::to_string(entry.modified),
              nameCell(entry, entry.kind == Kind::OTHER ? "" : url), sizeCell(entry),
              moment(isoTime(entry.modified)), actions);
}

}  // namespace

std::string listingHead(const Context& context) {
  auto here = urlOf(context.path, true);
  auto out = pageBegin(context, context.path);
  out += html(R"(<h1 class="unseen">Files in {}</h1>{})", context.path, crumbs(context, true));
  if (!context.at.empty()) {
    out += html(R"(<p class="banner warn">This is the folder as it was at {}. )"
                R"(<a href="{}">Back to the present</a></p>)",
                moment(context.at), here);
  }
  auto tools =
      offersChanges(context) ? html(kChanges, here, icon("upload"), icon("folder")) : Html();
  tools += html(kWaysBack, here, icon("delete"), icon("clock"), here);
  out += html(R"(<div class="tools">{}</div>{})", tools, html(kTableBegin));
  return out.markup();
}

std::string listingRows(const Context& context, std::vector<Entry> entries) {
  std::sort(entries.begin(), entries.end(), comesFirst);
  Html out;
  for (auto& entry : entries) out += entryRow(context, entry);
  return out.markup();
}

std::string listingFoot(const Context& context, uint64_t entries, std::string_view failure) {
  auto count = entries == 0 ? "This folder is empty" : counted(entries, "entry", "entries");
  auto hint =
      html(R"( <span class="scripted wide">Drop files or folders here to upload them.</span>)");
  auto last =
      failure.empty()
          ? html(R"(<p class="quiet">{}.{}</p>)", count, offersChanges(context) ? hint : Html())
          : html(R"(<p class="banner critical" role="alert">This list is not complete: {}</p>)",
                 std::string(failure));
  return html("</tbody></table>{}</div>{}", last, pageEnd()).markup();
}

}  // namespace dfs::page
