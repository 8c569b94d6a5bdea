#include "fuse-client/meta/directory_prefetch.h"

namespace dfs {
namespace {

constexpr uint32_t kFirst = 4;  // questions, then the first page
constexpr uint32_t kEach = 32;  // for another one: a page costs the name server about as much
constexpr uint32_t kPagesMax = 16;  // of names alone, while a program waits
constexpr size_t kDirectoriesMax = 1000;
// An entry of a page costs about a tenth of a lookup.
constexpr PrefetchBudget::Rates kRates{.itemsMax = 30'000, .perHit = 5, .perMiss = 1};

}  // namespace

DirectoryPrefetch::DirectoryPrefetch(MetadataCache& cache, DirectoryLeases& leases,
                                     kj::TaskSet& tasks)
    : cache_(cache), leases_(leases), tasks_(tasks), budget_(kRates) {}

void DirectoryPrefetch::missed(InodeId directory) {
  auto hits = cache_.takePrefetchHits();
  budget_.hit(hits);
  budget_.missed();
  if (directories_.size() >= kDirectoriesMax) directories_.clear();
  auto& seen = directories_[directory];
  ++seen.questions;
  seen.hits += hits;
  bool wasUsed = seen.hasPage && seen.hits >= kDirEntriesPerAnswerMax / 2;
  bool isDue = wasUsed || seen.questions >= (seen.hasPage ? kEach : kFirst);
  if (seen.listing || !isDue || !budget_.allows()) return;
  seen.questions = seen.hits = 0;
  seen.listing = true;
  tasks_.add(list(directory));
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
  seen.hasPage = true;
  if (got.kept) seen.listedTo = got.upTo;
  // To its end: what is asked from now on is new, or was forgotten.
  if (got.answer.getAtEnd()) directories_.erase(found);
}

}  // namespace dfs
