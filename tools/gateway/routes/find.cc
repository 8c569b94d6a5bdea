// ?find: names at any depth below a directory, nearest first. No symbolic link is followed.

#include "tools/gateway/page/search.h"
#include "tools/gateway/routes/json.h"
#include "tools/gateway/routes/routes.h"

#include <deque>

namespace dfs::gateway {
namespace {

constexpr size_t kFoundMax = 500;
constexpr size_t kSearchedEntriesMax = 200'000;
constexpr size_t kSearchedPathBytesMax = 4096;
constexpr size_t kSearchQueueBytesMax = 4U << 20;
constexpr uint64_t kSearchMs = 20'000;

class NameSearch {
 public:
  NameSearch(Call& call, const std::string& text) : call_(call), pattern_(text) {
    result_.text = text;
  }

  Task<Response> run(HeldInode top) {
    co_await searchIn(kj::mv(top), "");
    while (!queue_.empty() && !mustStop()) {
      auto next = kj::mv(queue_.front());
      queue_.pop_front();
      queueBytes_ -= next.bytes();
      // By its path, since a directory on the way may have been closed or moved meanwhile.
      auto found = co_await call_.tree.findAt(pathOf(namesOf(next.path)), call_.at, LastLink::KEEP);
      if (isUsable(found.err()) && call_.told(**found).ino == next.ino)
        co_await searchIn(*found, next.path);
    }
    co_await call_.confirmLogin();
    if (wantsHtml(call_.request))
      co_return Response(200, kHtmlType, page::searchResult(call_.pageContext(), result_));
    co_return Response(
        200, kJsonType,
        jsonHead(call_.target.names) + json_ + (result_.more ? kJsonFootOfPart : kJsonFoot));
  }

 private:
  struct Pending {
    std::string path;  // from the target, like "/a/b"
    InodeId ino;

    size_t bytes() const { return sizeof(Pending) + path.size(); }
  };

  Names namesOf(const std::string& path) const {
    return joined(call_.target.names, subtreeOf(path));
  }

  bool mustStop() {
    bool stops =
        matches_ > kFoundMax || searched_ > kSearchedEntriesMax || clock_.bootMs() > endMs_;
    result_.more = result_.more || stops;
    return stops;
  }

  bool isUsable(Errno err) {
    if (err == Errno::ACCESS) {
      ++result_.closedFolders;
    } else if (!leadsNowhere(err) && err != Errno::STALE && err != Errno::X_DEV) {
      must(err);
    }
    return err == Errno::OK;
  }

  Task<void> searchIn(HeldInode directory, std::string path) {
    DirectoryReader reader(call_.tree, directory);
    do {
      auto entries = co_await reader.next();
      auto others = kj::evalLast([]() {});  // a cached tree would keep the loop from its sockets
      co_await kj::mv(others);
      if (!isUsable(entries.err()) || entries->empty()) break;
      searched_ += entries->size();
      for (auto& one : *entries) {
        bool isListed = path.empty() ? call_.lists(*directory, one.name)
                                     : !call_.isInternal(*directory, one.name);
        if (isListed) visit(one, path + "/" + one.name);
      }
    } while (!mustStop());
  }

  void visit(const TreeEntry& entry, const std::string& path) {
    auto attr = call_.told(*entry.inode);
    if (pattern_.matches(entry.name) && ++matches_ <= kFoundMax) {
      result_.entries.push_back(entryOf(path.substr(1), attr));
      json_ += (json_.empty() ? "" : ",") + jsonEntry(namesOf(path), attr, call_.at);
    }
    if (!entry.inode.isDirectory()) return;
    if (path.size() > kSearchedPathBytesMax || queueBytes_ > kSearchQueueBytesMax) {
      result_.more = true;
      return;
    }
    queue_.push_back({path, attr.ino});
    queueBytes_ += queue_.back().bytes();
  }

  Call& call_;
  Clock& clock_ = call_.tree.host().env().clock;
  const uint64_t endMs_ = clock_.bootMs() + kSearchMs;
  const page::NamePattern pattern_;
  std::deque<Pending> queue_;
  size_t queueBytes_ = 0, searched_ = 0, matches_ = 0;
  page::SearchResult result_;
  std::string json_;
};

}  // namespace

Task<Response> findByName(Call& call) {
  auto texts = formValues(queryOf(call.request.url), "find");
  auto text = texts.empty() ? "" : texts.back();
  if (text.size() > kNameBytesMax) refuse(400, "a name has 255 bytes at most; search for less");
  auto top = co_await call.readableDirectory();
  if (text.empty()) {
    if (!wantsHtml(call.request)) refuse(400, "give a part of a name, as in ?find=report");
    co_return Response(200, kHtmlType, page::searchResult(call.pageContext(), {}));
  }
  // Held until the result is sent, which bounds the memory of results too.
  auto slot = call.services.searches.take(std::to_string(call.identity.caller.uid));
  call.request.slot = call.request.slot.attach(kj::mv(slot));
  NameSearch search(call, text);
  co_return co_await search.run(kj::mv(top));
}

}  // namespace dfs::gateway
