// GET of a directory: a page for browsers, JSON for all others.

#include "common/async/parallel.h"
#include "common/posix/inode_rules.h"
#include "tools/gateway/page/pager.h"
#include "tools/gateway/routes/directory_output.h"
#include "tools/gateway/routes/json.h"
#include "tools/gateway/routes/routes.h"
#include "tools/gateway/routes/usage.h"

namespace dfs::gateway {
namespace {

constexpr size_t kRowsSentWhole = 64;  // a longer page is streamed
constexpr size_t kUsageLanes = 16;

class JsonListing final : public DirectoryOutput {
 public:
  using DirectoryOutput::DirectoryOutput;

 private:
  Task<std::string> entry(TreeEntry& one) override {
    co_return std::exchange(comma_, ",") +
        jsonEntry(joined(call_.target.names, {one.name}), call_.told(*one.inode), call_.at);
  }
  std::string foot() override { return kJsonFoot; }

  const char* comma_ = "";
};

class HtmlListing final : public Output {
  // Made as the client takes it: a row is ten times as large as its entry.
 public:
  HtmlListing(page::Context context, page::ListingPage page)
      : context_(kj::mv(context)), page_(kj::mv(page)) {}

  kj::Promise<kj::Array<kj::byte>> next() override { return copyOf(render(kSmallPieceBytes)); }

  std::string render(size_t bytesWanted) {
    auto text = row_ == 0 ? page::listingHead(context_, page_) : "";
    auto rows = page_.entries.size();
    do {
      if (row_ < rows) text += page::listingRow(context_, page_.entries[row_]);
      if (row_ == rows) text += page::listingFoot(context_, page_);
    } while (++row_ <= rows && text.size() < bytesWanted);
    return text;
  }

 private:
  const page::Context context_;
  const page::ListingPage page_;
  size_t row_ = 0;
};

page::Paging pagingOf(const Call& call) {
  auto paging = page::Paging::parse(call.target.query);
  if (!paging)
    refuse(400,
           "use sort=name, bytes or modified, order=asc or desc, and after or before as the page's "
           "links have them");
  for (auto& text : formValues(queryOf(call.request.url), "filter")) paging->filter = text;
  return *paging;
}

Task<void> measure(Call& call, page::Entry& entry) {
  if (entry.measurable == 0) co_return;
  entry.usage = co_await usageOf(call, InodeId(entry.measurable));
  if (entry.usage) entry.bytes = entry.usage->bytes.used;
}

kj::Promise<void> measure(Call& call, std::vector<page::Entry>& entries) {
  return forEachIndex(entries.size(), kUsageLanes, [&](size_t index) -> kj::Promise<void> {
    return measure(call, entries[index]);
  });
}

Task<page::EntryRights> rightsOver(Call& call, Attr entry, Attr directory, bool mayAddEntries) {
  page::EntryRights may;
  bool isDirectory = entry.kind == schema::Kind::DIRECTORY;
  auto err = co_await call.tree.may(entry, isDirectory ? kToRead | kToSearch : kToRead);
  may.read = err != Errno::ACCESS;
  auto uid = call.tree.caller().uid;
  bool isSticky = (directory.mode & kSticky) != 0;
  may.move = may.rename = mayAddEntries && (!isSticky || uid == directory.uid || uid == entry.uid);
  if (may.move && isDirectory) {
    err = co_await call.tree.may(entry, kToWrite);
    may.move = err != Errno::ACCESS;
  }
  co_return may;
}

Task<void> settleRights(Call& call, Attr directory, page::Entry& entry, bool mayAddEntries) {
  if (!entry.may.isProvisional) co_return;
  auto found = co_await hold(call.tree.host(), call.tree.vfs().lookup(directory.ino, entry.name));
  if (found.ok()) entry.may = co_await rightsOver(call, **found, directory, mayAddEntries);
}

Task<void> nameOwners(Call& call, std::vector<page::Entry>& entries) {
  std::set<uint32_t> uids;
  for (auto& entry : entries) uids.insert(entry.uid);
  auto users = co_await call.namesForPage(kj::mv(uids));
  for (auto& entry : entries) entry.owner = nameOrUid(users, entry.uid);
}

Task<page::ListingPage> pickPage(Call& call, HeldInode directory, bool withUsage,
                                 bool mayAddEntries) {
  // The cluster lists by hash, so each page takes a pass over the whole directory.
  auto paging = pagingOf(call);
  bool bySize = paging.sort == "bytes";  // else only the directories on the page are measured
  page::Pager pager(paging);
  DirectoryReader reader(call.tree, directory, DirectoryReader::Entries::WITH_SNAPSHOTS);
  for (;;) {
    auto found = co_await must(reader.next());
    if (found.empty()) break;
    std::vector<page::Entry> entries;
    for (auto& one : found) {
      if (!call.lists(*directory, one.name) || !pager.matches(one.name)) continue;
      entries.push_back(entryOf(kj::mv(one.name), *one.inode));
      // An access list costs an RPC, so it is read only for the entries that are picked.
      entries.back().may.isProvisional = one.inode->xattrs;
      if (!one.inode->xattrs)
        entries.back().may = co_await rightsOver(call, *one.inode, *directory, mayAddEntries);
      if (!withUsage || !one.inode.isDirectory()) continue;
      auto err = co_await call.tree.may(*one.inode, kToRead | kToSearch);
      if (err == Errno::OK) entries.back().measurable = one.inode->ino.value;
    }
    if (bySize) co_await measure(call, entries);
    for (auto& entry : entries) pager.add(kj::mv(entry));
  }
  auto picked = pager.finish();
  if (!bySize) co_await measure(call, picked.entries);
  auto settle = [&](size_t index) -> kj::Promise<void> {
    return settleRights(call, *directory, picked.entries[index], mayAddEntries);
  };
  co_await forEachIndex(picked.entries.size(), kUsageLanes, settle);
  co_await nameOwners(call, picked.entries);
  co_return picked;
}

Task<page::ListingPage> pageWithUsage(Call& call, HeldInode directory, bool mayAddEntries) {
  std::optional<page::TreeUsage> usage;
  if (!call.tree.isPast(*directory)) usage = co_await usageOf(call, directory->ino);
  auto picked = co_await pickPage(call, directory, usage.has_value(), mayAddEntries);
  if (!usage) co_return picked;
  picked.usage = usage;
  auto quota = co_await quotaOver(call, directory->ino);
  if (quota) picked.quota = co_await usageOf(call, quota->quota);
  co_return picked;
}

Task<size_t> foldersAboveSnapshot(Call& call) {
  for (Names names; names != call.target.names; names.push_back(call.target.names[names.size()])) {
    auto found = co_await call.tree.findAt(pathOf(names), call.at);
    if (found.ok()) co_return names.size();
  }
  co_return call.target.names.size();
}

page::Context listingContext(const Call& call, const Attr& directory) {
  auto context = call.pageContext();
  if (!call.at.empty() || !call.tree.isPast(directory)) return context;
  context.seesHistory = false;
  if (auto path = parseSnapPath(call.target.names)) {
    context.snapName = path->name;
    context.presentPath = pathOf(path->present);
  } else {
    context.writable = false;  // a symbolic link or the token leads here
  }
  return context;
}

}  // namespace

Task<Response> getListing(Call& call, HeldInode directory) {
  auto& target = call.target;
  if (!wantsHtml(call.request)) {
    Response head(200, kJsonType, jsonHead(target.names));
    co_return co_await DirectoryOutput::answer(kj::mv(head),
                                               kj::heap<JsonListing>(call, kj::mv(directory)));
  }
  if (!target.endsInSlash) {
    auto query = target.query.empty() ? "" : "?" + queryText(target.query);
    co_return redirect(302, urlOf(target.names, true) + query);
  }
  if (call.tree.vfs().past().isPlaceholder(directory->ino) && !target.names.empty() &&
      target.names.back() == kSnapName) {
    Names parent(target.names.begin(), target.names.end() - 1);
    co_return redirect(302, urlOf(parent, true) + "?snapshots");
  }
  auto context = listingContext(call, *directory);
  auto present = context.snapName.empty() ? context.path : context.presentPath;
  context.mayAddEntries = co_await call.mayAddEntries(present);
  auto picked = co_await pageWithUsage(call, directory, context.mayAddEntries);
  bool isShort = picked.entries.size() <= kRowsSentWhole;
  if (namesSnapshot(call.at)) context.foldersOutside = co_await foldersAboveSnapshot(call);
  auto listing = kj::heap<HtmlListing>(kj::mv(context), kj::mv(picked));
  if (isShort) co_return Response(200, kHtmlType, listing->render(SIZE_MAX));
  Response response(200, kHtmlType);
  response.stream = kj::mv(listing);
  co_return response;
}

}  // namespace dfs::gateway
