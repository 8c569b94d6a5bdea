// The page of a directory.

#include "common/text/size_text.h"
#include "common/text/time_text.h"
#include "tools/gateway/page/html.h"
#include "tools/gateway/page/pager.h"

namespace dfs::page {
namespace {

constexpr const char* kChanges = R"(
<form id="upload" class="plain" enctype="multipart/form-data" {}>
<input type="file" name="file" multiple required aria-label="Files to upload">
<button class="primary">Upload</button></form>
<button class="primary scripted" data-do="upload">{}Upload</button>
<button class="scripted" data-do="folder">{}New folder</button>)";

constexpr const char* kWaysBack = R"(
<a class="button secondary" href="{}?snapshots">{}Snapshots</a>
<a class="button secondary" href="{}?deleted">{}Deleted files</a>
<details class="secondary"><summary class="button">{}Go back in time</summary>
<form id="travel" class="card" action="{}"><label>Show this folder as it was at
<input type="datetime-local" name="at" step="1" required></label>
<button class="primary">Show</button></form></details>)";

constexpr const char* kSelectionAndFilter = R"(<div class="bar">
<form id="selection" {}><label class="scripted">
<input type="checkbox" id="all" autocomplete="off"><span id="selected"></span></label>
<span class="buttons"><button>Download<span class="plain">selected</span></button>{}</span></form>
<form id="filter" role="search" action="{}">{}<input type="search" name="filter" value="{}"
placeholder="Filter by name" aria-label="Filter by name" autocomplete="off">
<button class="plain">Filter</button></form></div>)";

constexpr const char* kTableBegin = R"(
<ul id="uploads" class="card" aria-label="Uploads"></ul>{}
<div id="view">{}{}<table class="card files" id="listing"><thead><tr>
<th scope="col" class="pick"><span class="unseen">Selected</span></th>{}{}{}
<th scope="col">Owner</th><th scope="col"><span class="unseen">Actions</span></th></tr></thead><tbody>
)";

bool offersChanges(const Context& context) {
  return context.writable && context.at.empty() && context.snapName.empty();
}

bool offersNewEntries(const Context& context) {
  return offersChanges(context) && context.mayAddEntries;
}

std::string pageUrl(const Context& context, const Paging& paging) {
  return urlOf(context.path, true, context.at) + (context.at.empty() ? "?" : "&") + paging.query();
}

Html columnHead(const Context& context, const Paging& now, const std::string& key,
                const char* label) {
  auto order = now.sort != key ? "none" : now.descending ? "descending" : "ascending";
  return html(
      R"(<th scope="col" class="{}" data-sort="{}" aria-sort="{}"><a href="{}">{}</a></th>)",
      key == "bytes" ? "size" : "", key, order,
      pageUrl(context, {key, now.sort == key && !now.descending, false, {}, now.filter}), label);
}

Html pageLinks(const Context& context, const ListingPage& page) {
  if (page.isWhole()) return {};
  auto link = [&](bool offered, const char* rel, const char* label, bool backwards,
                  const std::optional<Entry>& cursor) {
    if (!offered) return html(R"(<span class="button" aria-disabled="true">{}</span>)", label);
    auto& now = page.paging;
    auto url = pageUrl(context, {now.sort, now.descending, backwards, cursor, now.filter});
    return html(R"(<a class="button" rel="{}" href="{}">{}</a>)", rel, url, label);
  };
  auto end = page.before + page.entries.size();
  std::optional<Entry> first, last;
  Html shown = "None";
  if (!page.entries.empty()) {
    first = page.entries.front();
    last = page.entries.back();
    shown = html("{} to {}", std::to_string(page.before + 1), std::to_string(end));
  }
  return html(
      R"(<nav class="pages" aria-label="Pages"><span class="quiet">{} of {}</span>{}{}{}{}</nav>)",
      shown, std::to_string(page.total), link(page.before > 0, "first", "First", false, {}),
      link(page.before > 0, "prev", "Previous", true, first),
      link(end < page.total, "next", "Next", false, last),
      link(end < page.total, "last", "Last", true, {}));
}

std::string archiveUrl(const std::string& path, const std::string& at) {
  return urlOf(path, true, at) + (at.empty() ? "?archive" : "&archive");
}

Html checkBox(const std::string& name) {
  return html(R"(<td class="pick"><input type="checkbox" form="selection" name="hex" value="{}" )"
              R"(autocomplete="off" aria-label="Select {}"></td>)",
              escapeHex(name), name);
}

Html pastBanner(const Context& context) {
  bool byPath = !context.snapName.empty();
  auto& name = byPath ? context.snapName : context.at;
  if (name.empty()) return {};
  auto when =
      parseTime(name) ? html("at {}", moment(name)) : html("in the snapshot <bdi>{}</bdi>", name);
  return html(R"(<p class="banner warn">This is the folder as it was {}. )"
              R"(<a href="{}">Back to the present</a></p>)",
              when, urlOf(byPath ? context.presentPath : context.path, true));
}

Html selectionAndFilter(const Context& context, const Paging& paging) {
  auto kept = hiddenField("sort", paging.sort);
  if (paging.descending) kept += hiddenField("order", "desc");
  if (!context.at.empty()) kept += hiddenField("at", context.at);
  auto button = [](const char* action, const char* label) {
    return html(R"(<button type="button" class="scripted" data-do="{}Selected">{}</button>)",
                action, label);
  };
  auto changes = offersChanges(context) ? button("copy", "Copy") : Html();
  if (offersNewEntries(context))
    changes += html("{}{}", button("move", "Move"), button("delete", "Delete"));
  return html(kSelectionAndFilter, postTo(context, archiveUrl(context.path, context.at)), changes,
              urlOf(context.path, true), kept, paging.filter);
}

Html usageLine(const Context& context, const ListingPage& page) {
  if (!page.usage) return {};
  Html limits;
  if (page.quota && page.quota->bytes.limit != 0)
    limits += html("<span>Quota: {}</span>", bytesGauge(page.quota->bytes));
  if (page.quota && page.quota->inodes.limit != 0)
    limits += html("<span>Item quota: {}</span>", inodesGauge(page.quota->inodes));
  return html(R"(<p id="usage" class="quiet"><span>{} in {} · <a href="{}?quotas">Quotas</a>)"
              "</span>{}</p>",
              bytesGauge({page.usage->bytes.used}),
              counted(page.usage->inodes.used, "item", "items"), urlOf(context.path, true), limits);
}

Html readingActions(const Context& context, const Entry& entry, const std::string& path) {
  if (!entry.may.read) return {};
  if (entry.kind == Kind::DIRECTORY) return downloadLink(archiveUrl(path, context.at), entry.name);
  if (entry.kind != Kind::FILE) return {};
  auto actions = downloadLink(urlOf(path, false, context.at), entry.name);
  if (context.seesHistory) {
    actions += html(R"(<a class="icon" href="{}?versions" title="Versions" )"
                    R"(aria-label="Versions of {}">{}</a>)",
                    urlOf(path, false), entry.name, icon("clock"));
  }
  return actions;
}

Html changingActions(const Context& context, const Entry& entry, const std::string& path) {
  bool isFolder = entry.kind == Kind::DIRECTORY;
  if (!offersChanges(context)) {
    // A folder that is still there is restored in place.
    bool mayRestore = context.writable && entry.may.read && (context.mayAddEntries || isFolder);
    return mayRestore ? restoreForm(context, path, context.at, entry.name, entry.kind) : Html();
  }
  Html actions;
  if (isFolder && context.administers) actions += settingsLink(path);
  if (entry.may.read && entry.kind != Kind::OTHER)
    actions += actionButton("copy", "copy", "Copy", entry.name);
  if (entry.may.rename) actions += actionButton("rename", "rename", "Rename", entry.name);
  if (entry.may.move) actions += actionButton("move", "move", "Move", entry.name);
  if (entry.may.rename) actions += actionButton("delete", "delete", "Delete", entry.name);
  return actions;
}

}  // namespace

std::string listingRow(const Context& context, const Entry& entry) {
  auto path = context.path + "/" + entry.name;
  auto url = urlOf(path, entry.kind == Kind::DIRECTORY, context.at);
  auto actions = readingActions(context, entry, path);
  actions += changingActions(context, entry, path);
  auto exact =
      isShownExactly(entry.name) ? Html() : html(R"( data-editable="{}")", editable(entry.name));
  return html(R"(<tr data-name="{}"{} data-bytes="{}" data-modified="{}">{}{}{}<td>{}</td>)"
              "<td class=\"owner\">{}</td><td class=\"actions\">{}</td></tr>\n",
              escapeUrl(entry.name), exact, std::to_string(entry.bytes),
              std::to_string(entry.modified), checkBox(entry.name),
              nameCell(entry, entry.kind == Kind::OTHER || !entry.may.read ? "" : url),
              sizeCell(entry), moment(isoTime(entry.modified)), entry.owner, actions)
      .markup();
}

std::string listingHead(const Context& context, const ListingPage& page) {
  auto here = urlOf(context.path, true);
  auto out = pageBegin(context, context.path);
  out += html(R"(<h1 class="unseen">Files in {}</h1>{})", context.path, crumbs(context, true));
  out += pastBanner(context);
  auto tools = offersNewEntries(context)
                   ? html(kChanges, postTo(context, here), icon("upload"), icon("folder"))
                   : Html();
  tools += html(R"(<button id="more" class="scripted" aria-expanded="false">More…</button>)");
  tools +=
      html(R"(<a class="button secondary" id="find" href="{}{}find">{}Find</a>)",
           urlOf(context.path, true, context.at), context.at.empty() ? "?" : "&", icon("find"));
  tools += html(R"(<a class="button secondary" id="archive" href="{}">{}Download all</a>)",
                archiveUrl(context.path, context.at), icon("download"));
  if (context.seesHistory)
    tools += html(kWaysBack, here, icon("snapshot"), here, icon("delete"), icon("clock"), here);
  out += html(R"(<div class="tools">{}</div>)", tools);
  out += html(kTableBegin, selectionAndFilter(context, page.paging), usageLine(context, page),
              pageLinks(context, page), columnHead(context, page.paging, "name", "Name"),
              columnHead(context, page.paging, "bytes", "Size"),
              columnHead(context, page.paging, "modified", "Modified"));
  return out.markup();
}

std::string listingFoot(const Context& context, const ListingPage& page) {
  auto count = page.total == 0 ? "This folder is empty" : counted(page.total, "entry", "entries");
  if (!page.paging.filter.empty()) count = counted(page.total, "name matches", "names match");
  auto hint =
      html(R"( <span class="scripted wide">Drop files or folders here to upload them.</span>)");
  return html(R"(</tbody></table>{}<p class="quiet">{}.{}</p></div>{})", pageLinks(context, page),
              count, offersNewEntries(context) ? hint : Html(), pageEnd())
      .markup();
}

}  // namespace dfs::page
