// Listing directories: cookies are the name server's and stay; "." is 1 and ".." is 2.

#include "fuse-client/vfs/client.h"

namespace dfs {
namespace {

constexpr uint64_t kCookieDot = 1;
constexpr uint64_t kCookieDotDot = Memory::kFirstCookie;

}  // namespace

kj::Promise<Outcome<DirHandle>> Client::opendir(InodeId ino) {
  DirHandle handle = nextHandle_++;
  directories_[handle] = ino;
  return Outcome<DirHandle>(handle);
}

void Client::releasedir(DirHandle handle) {
  directories_.erase(handle);
}

kj::Promise<Outcome<std::vector<Listing>>> Client::readdir(InodeId ino, DirHandle handle,
                                                           uint64_t cookie, uint32_t entriesMax,
                                                           bool attrs) {
  using Result = Outcome<std::vector<Listing>>;
  if (directories_.count(handle) == 0) return Result(Errno::INVAL);
  if (entriesMax == 0) return Result(Errno::INVAL);
  if (cookie == 0) accesses_.accessed(ino);
  kj::Promise<Result> work = readdirNow(ino, cookie, entriesMax, attrs);
  return soft(work.then([this](Result&& list) {
    if (!list.ok()) return kj::mv(list);
    for (auto& one : *list) {
      // The kernel will open and read these without asking again.
      KJ_IF_MAYBE(attr, one.attr) {
        if (!accesses_.pending(one.ino)) accesses_.seen(*attr);
      }
    }
    return kj::mv(list);
  }));
}

kj::Maybe<Attr> Client::standing(InodeId ino) {
  auto known = names_.memory().attributes(ino);
  if (known == nullptr) return nullptr;
  auto& kept = KJ_ASSERT_NONNULL(known);
  auto attr = attrOf(kept);
  KJ_IF_MAYBE(file, findFile(ino)) {
    auto& pages = *file->pages;
    bool rests = pages.idle() && pages.rest() && !file->told.telling() && !file->recovering;
    bool same = file->held() ? kernelKnowsSize(*file) : file->handles.empty() && pages.version() == fromWire(kept.getDataVersion());
    if (!rests || !same) return nullptr;
    if (file->held()) {
      attr.size = file->contents.map.size();
      file->contents.putInto(attr);
    }
  }
  return kj::mv(attr);
}

kj::Maybe<std::vector<Listing>> Client::remembered(InodeId ino, uint64_t cookie, uint32_t entriesMax, bool attrs) {
  // Only where it needs no waiting, and most of the attributes that are wanted are known too.
  auto& memory = names_.memory();
  auto found = memory.listing(ino, kj::max(cookie, kCookieDotDot), entriesMax);
  if (found == nullptr) return nullptr;
  auto& kept = KJ_ASSERT_NONNULL(found);
  auto parent = ino == root_ ? ino : kept.parent;
  std::vector<Listing> list;
  list.reserve(kept.entries.size() + 2);
  if (cookie == 0) list.push_back({".", ino, schema::Kind::DIRECTORY, kCookieDot, nullptr});
  if (cookie < kCookieDotDot) list.push_back({"..", parent, schema::Kind::DIRECTORY, kCookieDotDot, nullptr});
  size_t lack = 0;
  for (auto& entry : kept.entries) {
    if (list.size() >= entriesMax) break;
    list.push_back({entry.name, entry.ino, entry.kind, entry.cookie, nullptr});
    if (!attrs) continue;
    list.back().attr = standing(entry.ino);
    lack += list.back().attr == nullptr;
  }
  if (2 * lack > kept.entries.size()) return nullptr;
  for (auto& one : list) {
    KJ_IF_MAYBE(attr, one.attr) Counted(*this, *attr).keep();
  }
  return kj::mv(list);
}

Task<Outcome<std::vector<Listing>>> Client::readdirNow(InodeId ino, uint64_t cookie,
                                                       uint32_t entriesMax, bool attrs) {
  if (accesses_.pending(ino)) {
    // The kernel asks for the time of access after this answer, but may take an earlier one about the directory later.
    names_.memory().timeouts().end(ino);
    co_await names_.memory().kernelAsks();
  }
  auto known = remembered(ino, cookie, entriesMax, attrs);
  KJ_IF_MAYBE(list, known) co_return kj::mv(*list);
  uint32_t dots = cookie == 0 ? 2 : cookie == kCookieDot ? 1 : 0;
  uint32_t wanted = entriesMax > dots ? entriesMax - dots : 1;
  wanted = kj::min(wanted, kDirEntriesPerAnswerMax);
  auto from = kj::max(cookie, kCookieDotDot);
  auto asked = leasesDropped_;
  auto page = co_await names_.lookAhead().page(ino, from, wanted, attrs);
  auto& answer = page.answer;
  if (answer.getErr() != Errno::OK) co_return answer.getErr();
  std::vector<Listing> list;
  if (dots >= 2) list.push_back({".", ino, schema::Kind::DIRECTORY, kCookieDot, nullptr});
  if (dots >= 1 && list.size() < entriesMax) {
    auto parent = ino == root_ ? ino : InodeId(answer.getParent());
    list.push_back({"..", parent, schema::Kind::DIRECTORY, kCookieDotDot, nullptr});
  }
  auto entries = answer.getEntries();
  // Counted before anything waits: they are about to be answered (G4).
  std::vector<kj::Own<Counted>> counts;
  for (auto entry : entries) {
    if (entry.hasAttr()) counts.push_back(kj::heap<Counted>(*this, attrOf(entry.getAttr())));
  }
  size_t counted = 0;
  for (auto entry : entries) {
    if (list.size() >= entriesMax) break;
    auto name = entry.getName();
    Listing one{std::string(reinterpret_cast<const char*>(name.begin()), name.size()),
                InodeId(entry.getIno()), entry.getKind(), entry.getCookie(), nullptr};
    if (entry.hasAttr()) {
      auto attr = entry.getAttr();
      // A listing waits for no file's writes (G10): whoever wants the attributes asks.
      auto file = findFile(one.ino);
      if (file == nullptr || !KJ_ASSERT_NONNULL(file).pages->any(Which::EARLY)) {
        auto told =
            co_await deliver(attrOf(attr), fromWire(attr.getDataVersion()), asked, For::LISTING);
        if (told.ok()) {
          one.attr = kj::mv(*told);
          counts[counted]->keep();
        }
      }
      ++counted;
    }
    list.push_back(kj::mv(one));
  }
  co_return kj::mv(list);
}

}  // namespace dfs
