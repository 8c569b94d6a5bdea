#include "fuse-client/meta/cached_directory.h"

#include "common/posix/touched.h"

#include <algorithm>

namespace dfs {
namespace {
constexpr size_t kListedMax = 20'000;  // then the next page replaces them
}  // namespace

bool CachedDirectory::isEmpty() const {
  auto isAbsent = [](auto& one) { return one.second.orDefault(kRootInode) == InodeId(); };
  return hasAllNames_ && std::all_of(names_.begin(), names_.end(), isAbsent);
}

const kj::Maybe<InodeId>* CachedDirectory::record(const std::string& name) const {
  auto found = names_.find(name);
  return found == names_.end() ? nullptr : &found->second;
}

CachedDirectory::Listing CachedDirectory::listed() const {
  return {parent_, kj::arrayPtr(listed_.data(), listed_.size()),
          isListedToEnd_ && listedFrom_ == kFirstCookie};
}

kj::Maybe<CachedDirectory::Listing> CachedDirectory::listedAfter(uint64_t cookie) const {
  if (cookie < listedFrom_) return nullptr;
  auto all = listed().entries;
  const auto* next = std::partition_point(all.begin(), all.end(),
                                          [cookie](auto& one) { return one.cookie <= cookie; });
  if (next == all.end() && !isListedToEnd_) return nullptr;
  return Listing{parent_, kj::arrayPtr(next, all.end())};
}

bool CachedDirectory::isListedAround(uint64_t cookie) const {
  return cookie >= listedFrom_ && cookie <= listedEnd();
}

void CachedDirectory::insertName(const std::string& name, InodeId ino) {
  if (!ino && hasAllNames_) {
    names_.erase(name);
  } else {
    names_[name] = ino;
  }
}

void CachedDirectory::insertPage(uint64_t from, Page page) {
  extendListing(from, page);
  bool follows = from == kFirstCookie || from <= namedTo_;
  for (auto entry : page.getEntries()) {
    // Unless all names become known, a name without attributes saves no RPC.
    if (follows || entry.hasAttr()) insertName(textOf(entry.getName()), InodeId(entry.getIno()));
    if (follows) namedTo_ = std::max(namedTo_, entry.getCookie());
  }
  if (!follows) return;
  namedTo_ = std::max(namedTo_, from);
  if (page.getAtEnd()) hasAllNames_ = true;
}

void CachedDirectory::extendListing(uint64_t from, Page page) {
  auto entries = page.getEntries();
  bool isInside = from != kFirstCookie && from >= listedFrom_;
  if (isInside && isListedToEnd_) return;
  if (!isInside || from > listedEnd() || listed_.size() + entries.size() > kListedMax) {
    invalidateListing();
    listedFrom_ = from;
  }
  // The kernel continues after the last entry that fitted its buffer, so pages may overlap.
  auto end = listedEnd();
  for (auto entry : entries) {
    if (entry.getCookie() <= end) continue;
    listed_.push_back(
        {textOf(entry.getName()), InodeId(entry.getIno()), entry.getKind(), entry.getCookie()});
  }
  parent_ = InodeId(page.getParent());
  isListedToEnd_ = page.getAtEnd();
}

void CachedDirectory::invalidateName(const std::string& name) {
  namedTo_ = 0;
  if (hasAllNames_) {
    names_[name] = nullptr;
  } else {
    names_.erase(name);
  }
}

void CachedDirectory::invalidateListing() {
  listed_ = std::vector<Listed>();  // frees its array, which no limit would count
  listedFrom_ = kFirstCookie;
  isListedToEnd_ = false;
}

}  // namespace dfs
