#include "fuse-client/meta/directory_prefetch.h"

namespace dfs {
namespace {

constexpr uint32_t kFirst = 4;  // questions, then the first page
constexpr uint32_t kEach = 32;  // for another one: a full page costs the name server about as much
constexpr uint32_t kPagesMax = 16;  // of names alone, while a program waits
constexpr size_t kDirectoriesMax = 1000;
constexpr size_t kNamesPerDirectory = 100;  // a large cache follows more directories
// An entry of a page costs about a tenth of a lookup.
constexpr PrefetchBudget::Rates kRates{.itemsMax = 30'000, .perHit = 5, .perMiss = 1};
// Both budgets together: half a lookup's cost for each miss, and one and a half for each that was saved.
constexpr PrefetchBudget::Rates kFirstMissRates{.itemsMax = 4'096, .perHit = 10, .perMiss = 4};
constexpr uint64_t kSmallDirectoryMin = 64, kSmallDirectoryMax = 256;  // entries
constexpr uint32_t kNamesPerEntry = 4;  // that cost as much to read as one entry with attributes

}  // namespace

DirectoryPrefetch::DirectoryPrefetch(MetadataCache& cache, DirectoryLeases& leases,
                                     kj::TaskSet& tasks)
    : cache_(cache),
      leases_(leases),
      tasks_(tasks),
      budget_(kRates),
      firstMissBudget_(kFirstMissRates, 0) {}

uint32_t DirectoryPrefetch::missed(InodeId directory) {
  auto hits = cache_.takePrefetchHits();
  for (auto* budget : {&budget_, &firstMissBudget_}) {
    budget->hit(hits);
    budget->missed();
  }
  if (directories_.size() >= kj::max(kDirectoriesMax, cache_.limit() / kNamesPerDirectory))
    directories_.clear();
  auto& seen = directories_[directory];
  ++seen.questions;
  seen.hits += hits;
  bool hasPage = seen.pageEntries > 0;
  bool wasUsed = hasPage && seen.hits >= seen.pageEntries / 2;
  auto pageCost = kEach * seen.pageEntries / kDirEntriesPerAnswerMax;
  bool isDue = wasUsed || seen.questions >= kj::max(pageCost, kFirst);
  if (seen.listing) return 0;
  if (isDue && budget_.allows()) {
    seen.questions = seen.hits = 0;
    seen.listing = true;
    tasks_.add(list(directory));
    return 0;
  }
  // In a leased directory each lookup brings its file's lease instead.
  bool isFirst = seen.questions == 1 && !hasPage && !leases_.isExclusive(directory);
  auto room = firstMissBudget_.items();
  return isFirst && room >= kSmallDirectoryMin ? kj::min(room, kSmallDirectoryMax) : 0;
}

void DirectoryPrefetch::answered(InodeId directory, uint32_t listBelow,
                                 schema::Session::LookupResults::Reader answer) {
  if (!answer.hasListing()) return firstMissBudget_.fetched(listBelow / kNamesPerEntry);
  auto listing = answer.getListing();
  firstMissBudget_.fetched(listing.getEntries().size());
  if (!cache_.insert(directory, MetadataCache::kFirstCookie, listing)) return;
  for (auto entry : listing.getEntries()) {
    if (entry.getIno() != answer.getAttr().getIno()) cache_.markPrefetched(InodeId(entry.getIno()));
  }
}

Task<void> DirectoryPrefetch::notFound(InodeId directory) {
  if (!leases_.isExclusive(directory)) co_return;
  if (absentLeft_.size() >= kDirectoriesMax) absentLeft_.clear();
  auto& left = absentLeft_.try_emplace(directory, kFirst).first->second;
  if (--left > 0) co_return;
  left = kPagesMax * kEach;  // stands if the directory is too large
  uint64_t from = 0;
  for (uint32_t pages = 1; pages <= kPagesMax; ++pages) {
    auto got = co_await leases_.readdir(directory, from, kDirEntriesPerAnswerMax, false);
    from = got.upTo;
    if (got.kept && !got.answer.getAtEnd()) continue;
    absentLeft_[directory] = pages * kFirst;
    break;
  }
}

Task<void> DirectoryPrefetch::list(InodeId directory) {
  auto from = directories_[directory].listedTo;
  auto got = co_await leases_.readdir(directory, from);
  budget_.fetched(got.answer.getEntries().size());
  for (auto entry : got.answer.getEntries()) cache_.markPrefetched(InodeId(entry.getIno()));
  auto found = directories_.find(directory);
  if (found == directories_.end()) co_return;
  auto& seen = found->second;
  seen.listing = false;
  seen.pageEntries = got.kept ? got.answer.getEntries().size() : kDirEntriesPerAnswerMax;
  if (got.kept) seen.listedTo = got.upTo;
  // To its end: what is asked from now on is new, or was forgotten.
  if (got.answer.getAtEnd()) directories_.erase(found);
}

}  // namespace dfs
