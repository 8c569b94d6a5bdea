// GET of a directory: a page for browsers, JSON for all others.

#include "tools/gateway/page/pager.h"
#include "tools/gateway/routes/directory_output.h"
#include "tools/gateway/routes/json.h"
#include "tools/gateway/routes/routes.h"

namespace dfs::gateway {
namespace {

constexpr size_t kRowsSentWhole = 64;  // a longer page is streamed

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

Task<page::ListingPage> pickPage(Call& call, HeldInode directory) {
  // The cluster lists by hash, so each page takes a pass over the whole directory.
  auto paging = page::Paging::parse(call.target.query);
  if (!paging)
    refuse(400,
           "use sort=name, bytes or modified, order=asc or desc, and after or before as the page's "
           "links have them");
  page::Pager pager(*paging);
  DirectoryReader reader(call.tree, kj::mv(directory));
  for (;;) {
    auto entries = co_await must(reader.next());
    if (entries.empty()) co_return pager.finish();
    for (auto& one : entries) {
      if (call.lists(one.name)) pager.add(entryOf(kj::mv(one.name), *one.inode));
    }
  }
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
  auto picked = co_await pickPage(call, kj::mv(directory));
  bool isShort = picked.entries.size() <= kRowsSentWhole;
  auto listing = kj::heap<HtmlListing>(call.pageContext(), kj::mv(picked));
  if (isShort) co_return Response(200, kHtmlType, listing->render(SIZE_MAX));
  Response response(200, kHtmlType);
  response.stream = kj::mv(listing);
  co_return response;
}

}  // namespace dfs::gateway
