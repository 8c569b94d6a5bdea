#include "fuse-client/ops/directories.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kCookieDot = 1;
constexpr uint64_t kCookieDotDot = MetadataCache::kFirstCookie;
constexpr size_t kPageGrowth = 4;
constexpr size_t kListingsTrackedMax = 256;

}  // namespace

Directories::Directories(KernelCache& kernel, MetadataCache& cache,
                         DirectoryLeases& directoryLeases, ListAhead& listAhead,
                         MetadataClient& metadata, Accesses& accesses, FileTable& files,
                         Attributes& attributes, InodeRefs& refs)
    : kernel_(kernel),
      cache_(cache),
      directoryLeases_(directoryLeases),
      listAhead_(listAhead),
      metadata_(metadata),
      accesses_(accesses),
      files_(files),
      attributes_(attributes),
      refs_(refs) {}

DirHandle Directories::open() {
  return add(files_.newHandleNumber());
}

DirHandle Directories::add(DirHandle handle) {
  handles_.insert(handle);
  recorder_.putKey(RecordKind::DIRECTORY_HANDLE, handle);
  return handle;
}

void Directories::close(DirHandle handle) {
  handles_.erase(handle);
  recorder_.erase(RecordKind::DIRECTORY_HANDLE, handle);
}

kj::Promise<Outcome<std::vector<Listing>>> Directories::read(InodeId ino, uint64_t cookie,
                                                             uint32_t entriesMax, bool attrs) {
  using Result = Outcome<std::vector<Listing>>;
  if (entriesMax == 0) return Result(Errno::INVAL);
  if (cookie == 0) {
    accesses_.accessed(ino);
    attributesAskedTo_.erase(ino);
  }
  kj::Promise<Result> work = readPage(ino, cookie, entriesMax, attrs);
  return work.then([this](Result&& list) {
    if (!list.ok()) return kj::mv(list);
    for (auto& one : *list) {
      // The kernel will open and read these without asking again.
      KJ_IF_MAYBE(attr, one.attr) accesses_.seen(*attr);
    }
    return kj::mv(list);
  });
}

kj::Maybe<std::vector<Listing>> Directories::cached(InodeId ino, uint64_t cookie,
                                                    uint32_t entriesMax, bool attrs) {
  // Only where it needs no waiting, and most of the attributes that are wanted are known too.
  auto found = cache_.listing(ino, kj::max(cookie, kCookieDotDot), entriesMax);
  if (found == nullptr) return nullptr;
  auto& kept = KJ_ASSERT_NONNULL(found);
  auto parent = ino == refs_.root() ? ino : kept.parent;
  std::vector<Listing> list;
  list.reserve(kept.entries.size() + 2);
  if (cookie == 0) list.push_back({".", ino, schema::Kind::DIRECTORY, kCookieDot, nullptr});
  if (cookie < kCookieDotDot)
    list.push_back({"..", parent, schema::Kind::DIRECTORY, kCookieDotDot, nullptr});
  size_t lack = 0;
  for (auto& entry : kept.entries) {
    if (list.size() >= entriesMax) break;
    list.push_back({entry.name, entry.ino, entry.kind, entry.cookie, nullptr});
    if (!attrs) continue;
    list.back().attr = attributes_.cached(entry.ino);
    lack += list.back().attr == nullptr;
  }
  if (2 * lack > kept.entries.size()) return nullptr;
  for (auto& one : list) {
    KJ_IF_MAYBE(attr, one.attr) {
      InodeRefs::Counted(refs_, *attr).keep();
      files_.attributesSent(*attr);
    }
  }
  return kj::mv(list);
}

bool Directories::isKnownToBeLarge(InodeId ino) {
  KJ_IF_MAYBE(kept, cache_.listing(ino, kCookieDotDot, kDirEntriesPerAnswerMax)) {
    return kept->entries.size() == kDirEntriesPerAnswerMax;
  }
  return false;
}

uint32_t Directories::entriesToFetch(InodeId ino, uint64_t from, uint32_t wanted, bool attrs) {
  if (from == kCookieDotDot) return kDirEntriesPerAnswerMax;
  // More than is wanted pays only while the cache keeps it: not where names change all the time,
  // or where attributes were asked for and are missing again.
  auto kept = cache_.listedAround(ino, from);
  auto asked = attributesAskedTo_.find(ino);
  if (attrs && asked != attributesAskedTo_.end() && from < asked->second) kept = 0;
  return std::min<size_t>(std::max<size_t>(wanted, kept * kPageGrowth), kDirEntriesPerAnswerMax);
}

Task<Outcome<std::vector<Listing>>> Directories::readPage(InodeId ino, uint64_t cookie,
                                                          uint32_t entriesMax, bool attrs) {
  if (cookie == 0) {
    auto fetching = listAhead_.listingBegins(ino);
    KJ_IF_MAYBE(fetched, fetching) co_await kj::mv(*fetched);
  }
  if (accesses_.pending(ino)) {
    // The kernel asks for the time of access after this answer, but may take an earlier one about the directory later.
    kernel_.directoryTimeouts().end(ino);
    co_await kernel_.directoryTimeouts().ended();
  }
  // The kernel always asks for attributes with the first page, and with later ones only after a
  // LOOKUP. Those of a large directory cost more than all its names, so they wait for that too.
  bool isGuess = attrs && cookie == 0 && files_.hasKernel();
  auto known = cached(ino, cookie, entriesMax, attrs);
  if (known == nullptr && isGuess && isKnownToBeLarge(ino))
    known = cached(ino, cookie, entriesMax, false);
  KJ_IF_MAYBE(list, known) {
    listAhead_.pageListed(ino, true);
    co_return kj::mv(*list);
  }
  uint32_t dots = cookie == 0 ? 2 : cookie == kCookieDot ? 1 : 0;
  uint32_t wanted = entriesMax > dots ? entriesMax - dots : 1;
  auto from = kj::max(cookie, kCookieDotDot);
  auto count = entriesToFetch(ino, from, wanted, attrs);
  auto asked = files_.ticket();
  auto page = co_await directoryLeases_.readdir(ino, from, count, attrs, isGuess);
  auto& answer = page.answer;
  if (answer.getErr() != Errno::OK) co_return answer.getErr();
  if (attrs && (!isGuess || answer.getAtEnd())) noteAttributesAsked(ino, page.upTo);
  listAhead_.pageListed(ino, false);
  co_return co_await deliver(ino, kj::mv(page), dots, entriesMax, asked);
}

void Directories::noteAttributesAsked(InodeId ino, uint64_t upTo) {
  if (attributesAskedTo_.size() >= kListingsTrackedMax) attributesAskedTo_.clear();
  auto& askedTo = attributesAskedTo_[ino];
  askedTo = kj::max(askedTo, upTo);
}

Task<std::vector<Listing>> Directories::deliver(InodeId ino, DirectoryLeases::Page page,
                                                uint32_t dots, uint32_t entriesMax,
                                                uint64_t asked) {
  auto& answer = page.answer;
  std::vector<Listing> list;
  if (dots >= 2) list.push_back({".", ino, schema::Kind::DIRECTORY, kCookieDot, nullptr});
  if (dots >= 1 && list.size() < entriesMax) {
    auto parent = ino == refs_.root() ? ino : InodeId(answer.getParent());
    list.push_back({"..", parent, schema::Kind::DIRECTORY, kCookieDotDot, nullptr});
  }
  auto entries = answer.getEntries();
  // Counted before anything waits: they are about to be answered (G4).
  std::vector<kj::Own<InodeRefs::Counted>> counts;
  for (uint32_t i = 0; i < entries.size() && list.size() + i < entriesMax; ++i) {
    auto entry = entries[i];
    if (entry.hasAttr())
      counts.push_back(kj::heap<InodeRefs::Counted>(refs_, metadata_.attrOf(entry.getAttr())));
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
      auto file = files_.find(one.ino);
      if (file == nullptr || !file->io().any(Which::EARLY)) {
        auto told = co_await attributes_.deliver(
            metadata_.attrOf(attr), fromWire(attr.getDataVersion()), asked, AttrPurpose::LISTING);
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

void Directories::save(schema::ClientState::Builder to) const {
  fillNumbers(to.initDirectoryHandles(handles_.size()), handles_);
}

void Directories::restore(schema::ClientState::Reader from) {
  for (auto handle : from.getDirectoryHandles()) add(handle);
}

}  // namespace dfs
