#include "fuse-client/meta/subdirectory_prefetch.h"

#include <algorithm>

namespace dfs {
namespace {

// A lookup costs the name server as much as ten entries, and the program's wait for it far more.
constexpr PrefetchBudget::Rates kSearchRates{
    .itemsMax = 2 * kDirEntriesPerAnswerMax, .perHit = 128, .perMiss = 64};
constexpr uint32_t kItemsMin = 256, kItemsPerCall = 10;
constexpr size_t kCacheShare = 8;
constexpr size_t kSearchedWidthMax = 64;  // among more, a program will hardly use most
constexpr size_t kRememberedMax = 4096, kWantedMax = 256;

bool remember(std::set<InodeId>& directories, InodeId ino) {
  if (directories.size() >= kRememberedMax) directories.clear();
  return directories.insert(ino).second;
}

}  // namespace

SubdirectoryPrefetch::SubdirectoryPrefetch(MetadataCache& cache, ListAhead& listAhead,
                                           kj::TaskSet& tasks)
    : cache_(cache), listAhead_(listAhead), tasks_(tasks), budget_(kSearchRates, 0) {}

void SubdirectoryPrefetch::missed(InodeId directory) {
  if (unused_.erase(directory) == 0 && remember(missedIn_, directory)) budget_.missed();
}

void SubdirectoryPrefetch::searched(InodeId directory) {
  if (unused_.erase(directory) != 0) budget_.hit();
  if (!cache_.listedPart(directory).isComplete || !remember(searched_, directory)) return;
  std::vector<InodeId> below;
  for (auto child : subdirectoriesOf(directory)) {
    below.push_back(child);
    std::ranges::copy(subdirectoriesOf(child), std::back_inserter(below));
  }
  std::erase_if(below, [this](InodeId ino) { return isKnown(ino); });
  wanted_.insert(wanted_.begin(), below.begin(), below.end());
  if (wanted_.size() > kWantedMax) wanted_.resize(kWantedMax);
  fetchMore();
}

std::vector<InodeId> SubdirectoryPrefetch::subdirectoriesOf(InodeId directory) const {
  std::vector<InodeId> all;
  for (const auto& entry : cache_.listedPart(directory).entries) {
    if (entry.kind == schema::Kind::DIRECTORY) all.push_back(entry.ino);
    if (all.size() > kSearchedWidthMax) return {};
  }
  return all;
}

bool SubdirectoryPrefetch::isKnown(InodeId directory) const {
  return cache_.peekListing(directory, MetadataCache::kFirstCookie) != nullptr ||
         listAhead_.isFetching(directory);
}

void SubdirectoryPrefetch::fetchMore() {
  uint32_t room =
      std::min<uint64_t>({budget_.items(), kDirEntriesPerAnswerMax, cache_.limit() / kCacheShare});
  if (!fetching_.empty() || room < kItemsMin || !listAhead_.mayFetch()) return;
  std::erase_if(wanted_, [this](InodeId ino) { return isKnown(ino); });
  if (!wanted_.empty()) tasks_.add(fetch(room));
}

Task<void> SubdirectoryPrefetch::fetch(uint32_t room) {
  std::vector<ListAhead::Tree> trees;
  for (auto ino : wanted_) {
    if (trees.size() < kSearchedWidthMax && fetching_.insert(ino).second) trees.push_back({ino, 1});
  }
  auto first = wanted_.front();
  auto answer = co_await listAhead_.askTrees(kj::mv(trees), room, false);
  fetching_.clear();
  replied_.wake();
  std::erase(wanted_, first);  // also if it is too large
  if (!answer) co_return;
  budget_.fetched(kItemsPerCall);
  for (auto listing : answer->getListings()) {
    InodeId ino(listing.getIno());
    budget_.fetched(listing.getEntries().size() + 1);
    std::erase(wanted_, ino);
    if (cache_.insert(ino, MetadataCache::kFirstCookie, listing)) remember(unused_, ino);
  }
  fetchMore();
}

Task<void> SubdirectoryPrefetch::fetched(InodeId directory) {
  if (isFetching(directory)) co_await replied_.next();
}

}  // namespace dfs
