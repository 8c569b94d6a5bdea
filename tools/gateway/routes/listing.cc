// GET of a directory: a page for browsers, JSON for all others.

#include "tools/gateway/routes/directory_output.h"
#include "tools/gateway/routes/json.h"
#include "tools/gateway/routes/routes.h"

namespace dfs::gateway {
namespace {

constexpr size_t kRowBytes = 512;  // about what an entry takes on a page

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

class HtmlListing final : public DirectoryOutput {
  // Sorts as many entries at a time as it was given memory for.
 public:
  using DirectoryOutput::DirectoryOutput;

 private:
  Task<std::string> entry(TreeEntry& one) override {
    ++count_;
    gathered_.push_back(entryOf(kj::mv(one.name), *one.inode));
    co_return gathered_.size() < share_->bytes / kRowBytes ? "" : rows();
  }
  std::string foot() override { return rows() + page::listingFoot(call_.pageContext(), count_); }
  std::string rows() {
    return page::listingRows(call_.pageContext(), std::exchange(gathered_, {}));
  }

  kj::Own<Share> share_ = call_.pace().take(0, kLargePieceBytes);
  std::vector<page::Entry> gathered_;
  uint64_t count_ = 0;
};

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
  Response head(200, kHtmlType, page::listingHead(call.pageContext()));
  co_return co_await DirectoryOutput::answer(kj::mv(head),
                                             kj::heap<HtmlListing>(call, kj::mv(directory)));
}

}  // namespace dfs::gateway
