#include "tools/gateway/page/html.h"

#include "common/text/size_text.h"
#include "common/text/split.h"

#include <kj/debug.h>

namespace dfs::page {
namespace {

constexpr const char* kBegin = R"(<!doctype html>
<html lang="en"><head><meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>{} · DFS</title>
<link rel="icon" href="/.dfs/logo.svg"><link rel="stylesheet" href="/.dfs/page.css">
<script type="module" src="/.dfs/page.js"></script></head>
<body><svg hidden><defs>
<path id="i-folder" d="M3 5h6l2 3h10v11H3z"/>
<path id="i-file" d="M6 3h8l5 5v13H6zM14 3v5h5"/>
<path id="i-link" d="M5 20v-6a5 5 0 0 1 5-5h9M15 5l4 4-4 4"/>
<path id="i-download" d="M12 4v11M7 11l5 5 5-5M5 20h14"/>
<path id="i-upload" d="M12 16V5M7 9l5-5 5 5M5 20h14"/>
<path id="i-clock" d="M12 4a8 8 0 1 0 0 16 8 8 0 0 0 0-16M12 8v4l3 2"/>
<path id="i-rename" d="M4 20l1-5L16 4l4 4L9 19zM13 7l4 4"/>
<path id="i-delete" d="M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13"/>
<path id="i-restore" d="M8 4L4 8l4 4M4 8h10a6 6 0 0 1 0 12H8"/>
<path id="i-snapshot" d="M3 8h4l2-3h6l2 3h4v11H3zM12 10a3 3 0 1 0 0 6 3 3 0 0 0 0-6"/>
<path id="i-move" d="M3 5h6l2 3h10v11H3zM8 13.5h8M13.5 11l2.5 2.5-2.5 2.5"/>
<path id="i-copy" d="M9 8h11v13H9zM5 16H4V3h11v1"/>
<path id="i-find" d="M10 4a6 6 0 1 0 0 12 6 6 0 0 0 0-12M14.5 14.5L20 20"/>
<path id="i-settings" d="M4 7h16M4 17h16M9 4v6M15 14v6"/>
</defs></svg>
<header data-token="{}"><a class="brand" href="/"><img src="/.dfs/logo.svg" alt="" width="26" height="26">DFS</a>
<nav aria-label="Sections">{}</nav><span class="user">{}</span>{}</header>
<main><p id="message" role="status"></p>
)";

Html tab(const char* url, const char* label, bool current) {
  return html(R"(<a href="{}" aria-current="{}">{}</a>)", url, current ? "true" : "false", label);
}

const char* headlineOf(unsigned httpStatus) {
  switch (httpStatus) {
    case 401:
      return "Please log in";
    case 403:
      return "Not allowed";
    case 404:
      return "Not found";
    case 503:
      return "The cluster does not answer";
    case 507:
      return "No space left";
    default:
      return "That did not work";
  }
}

Html gauge(Fill fill, std::string (*text)(uint64_t)) {
  if (fill.limit == 0) return text(fill.used);
  return html("{} of {}{}", text(fill.used), text(fill.limit), fillBar(fill));
}

}  // namespace

Html Html::fill(Literal pattern, std::initializer_list<Html> parts) {
  Html out;
  std::string_view rest = pattern.text;
  for (auto& part : parts) {
    auto gap = rest.find("{}");
    KJ_ASSERT(gap != std::string_view::npos, "more parts than gaps", pattern.text);
    out.markup_.append(rest.substr(0, gap)).append(part.markup_);
    rest.remove_prefix(gap + 2);
  }
  out.markup_.append(rest);
  return out;
}

std::string urlOf(const std::string& path, bool directory, const std::string& at) {
  std::string url;  // never "//", which would name another host
  for (auto& name : split(path, '/')) url += "/" + escapeUrl(name);
  if (directory || url.empty()) url += "/";
  return at.empty() ? url : url + "?at=" + escapeUrl(at);
}

Html postTo(const Context& context, const std::string& url) {
  // In the query, so that it is checked before any body is read.
  return html(R"(method="post" action="{}{}{}={}")", url, url.find('?') == url.npos ? "?" : "&",
              kPageTokenField, escapeUrl(context.tokenId));
}

Html icon(const char* name) {
  return html(R"(<svg viewBox="0 0 24 24" aria-hidden="true"><use href="#i-{}"/></svg>)", name);
}

Html moment(const std::string& iso) {
  auto middle = iso.find('T');
  if (middle == std::string::npos || !iso.ends_with("Z")) return iso;
  return html(R"(<time datetime="{}">{} {} UTC</time>)", iso, iso.substr(0, middle),
              iso.substr(middle + 1, iso.size() - middle - 2));
}

Html nameCell(const Entry& entry, const std::string& url) {
  auto kind = entry.kind == Kind::DIRECTORY ? "folder"
              : entry.kind == Kind::SYMLINK ? "link"
                                            : "file";
  auto target = url.empty() ? Html() : html(R"( href="{}")", url);
  return html(R"(<th scope="row" class="name {}"><a{}>{}<bdi>{}</bdi></a></th>)", kind, target,
              icon(kind), entry.name);
}

Html sizeCell(const Entry& entry) {
  if (entry.usage) return html(R"(<td class="size">{}</td>)", bytesGauge(entry.usage->bytes));
  auto text = entry.kind == Kind::FILE        ? sizeText(static_cast<double>(entry.bytes))
              : entry.kind == Kind::DIRECTORY ? "Folder"
              : entry.kind == Kind::SYMLINK   ? "Link"
                                              : "Special";
  return html(R"(<td class="size">{}</td>)", text);
}

Html downloadLink(const std::string& url, const std::string& what) {
  return html(
      R"(<a class="icon" href="{}" download title="Download" aria-label="Download {}">{}</a>)", url,
      what, icon("download"));
}

Html actionButton(const char* action, const char* symbol, const char* label,
                  const std::string& name) {
  return html(
      R"(<button class="icon scripted" data-do="{}" title="{}" aria-label="{} {}">{}</button>)",
      action, label, label, name, icon(symbol));
}

Html restoreForm(const Context& context, const std::string& path, const std::string& at,
                 const std::string& what, std::optional<Kind> replaces) {
  auto url = urlOf(path, false) + "?restore" + (at.empty() ? "" : "&at=" + escapeUrl(at));
  std::string effect = replaces ? "It replaces the current file." : "";
  if (replaces == Kind::DIRECTORY) {
    effect =
        "It replaces every file in this folder and its subfolders that has changed since, and "
        "brings back deleted ones. Files that were added since stay.";
  }
  return html(R"(<form class="restore" {}>)"
              R"(<button aria-label="Restore {}" title="{}">{}Restore</button></form>)",
              postTo(context, url), what, effect, icon("restore"));
}

Html crumbs(const Context& context, bool directory) {
  size_t depth = 0;
  auto nextAt = [&]() { return depth++ < context.foldersOutside ? "" : context.at; };
  auto items = html(R"(<li><a href="{}">All files</a></li>)", urlOf("/", true, nextAt()));
  auto names = split(context.path, '/');
  std::string way;
  for (auto& name : names) {
    way += "/" + name;
    auto url = urlOf(way, directory || &name != &names.back(), nextAt());
    items += html(R"(<li><a href="{}"><bdi>{}</bdi></a></li>)", url, name);
  }
  return html(R"(<nav class="crumbs" aria-label="Path"><ol>{}</ol></nav>)", items);
}

Html fillBar(Fill fill) {
  if (fill.limit == 0) return {};
  return html(R"(<progress class="{}" aria-label="In use" max="{}" value="{}"></progress>)",
              fill.fraction() > 0.9 ? "critical" : "", std::to_string(fill.limit),
              std::to_string(fill.used));
}

Html bytesGauge(Fill fill) {
  return gauge(fill, [](uint64_t bytes) { return sizeText(static_cast<double>(bytes)); });
}

Html inodesGauge(Fill fill) {
  return gauge(fill, [](uint64_t count) { return std::to_string(count); });
}

Html factsTable(const char* title, const Row& heads, const std::vector<Row>& rows) {
  // Each cell names its column too, for screens that are too narrow for columns.
  Html head, body;
  for (auto& one : heads) head += html(R"(<th scope="col">{}</th>)", one);
  for (auto& row : rows) {
    auto cells = html(R"(<th scope="row">{}</th>)", row[0]);
    for (size_t i = 1; i < row.size(); ++i) {
      cells += html(R"(<td data-label="{}"><span>{}</span></td>)", heads[i], row[i]);
    }
    body += html("<tr>{}</tr>\n", cells);
  }
  return html(R"(<table class="card facts" aria-label="{}"><thead><tr>{}</tr></thead>)"
              "<tbody>{}</tbody></table>",
              title, head, body);
}

Html textField(const char* label, const char* name, const std::string& hint,
               const std::string& value) {
  return html(R"(<label>{}<input name="{}" placeholder="{}" value="{}" autocomplete="off" )"
              R"(autocapitalize="off" spellcheck="false"></label>)",
              label, name, hint, value);
}

Html hiddenField(const char* name, const std::string& value) {
  // A space is trimmed from a form's value, and becomes a plus in a query.
  bool isPlain = editable(value) == value && value.find(' ') == value.npos;
  return html(R"(<input type="hidden" name="{}{}" value="{}">)", name, isPlain ? "" : "-hex",
              isPlain ? value : escapeHex(value));
}

Html settingsForm(const Context& context, const std::string& url, const Html& fields,
                  const char* button) {
  return html(R"(<form class="card fields" {} data-submit="save">{})"
              R"(<button class="primary">{}</button></form>)",
              postTo(context, url), fields, button);
}

Html removalForm(const Context& context, const std::string& url, const Html& hiddenFields,
                 const std::string& what) {
  return html(R"(<form {} data-submit="remove">{})"
              R"(<button aria-label="Remove {}">Remove</button></form>)",
              postTo(context, url), hiddenFields, what);
}

Html settingsLink(const std::string& path) {
  return html(R"(<a class="icon" href="{}?settings" title="Quota and schedules" )"
              R"(aria-label="Settings of {}">{}</a>)",
              urlOf(path, true), path, icon("settings"));
}

Html pageBegin(const Context& context, const std::string& title, Section section) {
  auto tabs = tab("/", "Files", section == Section::FILES);
  if (context.seesStatus) tabs += tab("/.dfs/", "Status", section == Section::STATUS);
  if (context.administers) {
    tabs += tab("/.dfs/load", "Load", section == Section::LOAD);
    tabs += tab("/.dfs/locks", "Locks", section == Section::LOCKS);
    tabs += tab("/?quotas", "Quotas", section == Section::QUOTAS);
  }
  if (context.login == Login::TOKEN || context.login == Login::COOKIE)
    tabs += tab("/.dfs/tokens", "Tokens", section == Section::TOKENS);
  Html account;
  if (context.login == Login::VISITOR)
    account = html(R"(<a class="button" href="/.dfs/login">Log in</a>)");
  if (context.login == Login::COOKIE) {
    account = html(R"(<form id="logout" {}><button>Log out</button></form>)",
                   postTo(context, "/.dfs/logout"));
  }
  return html(kBegin, title, context.tokenId, tabs,
              context.userName.empty() ? context.user : context.userName, account);
}

Html pageEnd() {
  return html("</main></body></html>\n");
}

std::string error(const Context& context, unsigned httpStatus, std::string_view sentence) {
  auto out = pageBegin(context, headlineOf(httpStatus));
  auto path = context.path.substr(0, context.path.find_last_not_of('/') + 1);
  auto parent = urlOf(path.substr(0, path.rfind('/') + 1), true);
  auto links = html(R"(<a class="button" href="/">All files</a>)");
  if (httpStatus == 404 && context.seesHistory) {
    links += html(R"( <a class="button" href="{}?deleted">Look among deleted files</a>)", parent);
  }
  out += html(R"(<section class="card error"><p class="quiet">Error {}</p><h1>{}</h1>)"
              R"(<p id="reason">{}</p><p>{}</p></section>{})",
              std::to_string(httpStatus), headlineOf(httpStatus), std::string(sentence), links,
              pageEnd());
  return out.markup();
}

}  // namespace dfs::page
