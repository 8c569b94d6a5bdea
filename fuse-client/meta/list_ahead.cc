#include "fuse-client/meta/list_ahead.h"

#include "common/base/limits.h"

#include <algorithm>
#include <utility>

namespace dfs {
namespace {

constexpr PrefetchBudget::Rates kWalkRates{
    .itemsMax = 2 * kDirEntriesPerAnswerMax, .perHit = 1.5, .perMiss = 0.5};
constexpr uint32_t kDescentsMin = 2;
constexpr uint32_t kItemsPerCallMin = 4;
constexpr size_t kTreesPerCallMax = 256;
constexpr size_t kWalkShare = 8;  // of the cache's limit, for one reply and for the WalkOrder
constexpr size_t kWalkNodesMax = 16'384;
constexpr uint64_t kWalkEndsMs = 5'000;  // after its last listing
constexpr uint32_t kRepliesAwaitedMax = 2;

}  // namespace

ListAhead::ListAhead(Session& session, MetadataCache& cache, OpLog& oplog, DirectoryLeases& leases,
                     kj::TaskSet& tasks)
    : session_(session),
      cache_(cache),
      oplog_(oplog),
      leases_(leases),
      tasks_(tasks),
      budget_(kWalkRates, 0) {}

size_t ListAhead::nodesMax() const {
  return std::min(cache_.limit() / kWalkShare, kWalkNodesMax);
}

uint32_t ListAhead::itemsPerCallMax() const {
  return std::min<size_t>(cache_.limit() / kWalkShare, kDirEntriesPerAnswerMax);
}

// --- following the program ---

kj::Maybe<kj::Promise<void>> ListAhead::listingBegins(InodeId directory) {
  follow(directory);
  auto place = order_.current();
  if (place->depth == 0 || descents_ < kDescentsMin) return nullptr;
  if (leases_.lacksEntryLeases(place->parent))
    return kj::Promise<void>(leaseAndFetch(place->parent, directory));
  if (restsFor_ == 0 || isWanted(place)) fetchMore();
  if (!isFetching(directory)) return nullptr;
  return kj::Promise<void>(fetched(directory));
}

Task<void> ListAhead::leaseAndFetch(InodeId parent, InodeId directory) {
  // The walk has changed the parent since it listed it, and will probably change the rest too.
  co_await leases_.list(parent);
  fetchMore();
  co_await fetched(directory);
}

void ListAhead::follow(InodeId directory) {
  auto nowMs = session_.clock().bootMs();
  if (nowMs - std::exchange(lastListingMs_, nowMs) > kWalkEndsMs) {
    order_.leave();
    budget_ = PrefetchBudget(kWalkRates, 0);
    descents_ = deepest_ = restsFor_ = 0;
    staysShallow_ = false;
  }
  auto previous = order_.current();
  if (previous != order_.end() && previous->ino == directory) return;
  bool couldGoDeeper =
      previous != order_.end() && previous->depth == deepest_ && previous->hasSubdirectories;
  auto place = order_.enter(directory, nodesMax());
  if (place->depth == 0 || place->depth > deepest_) {
    deepest_ = place->depth;
    staysShallow_ = false;
  } else if (couldGoDeeper) {
    staysShallow_ = true;
  }
  if (place->depth == 0) return;
  descents_ = std::min(descents_ + 1, kDescentsMin);
  if (restsFor_ > 0) --restsFor_;
}

void ListAhead::pageListed(InodeId directory, bool fromCache) {
  auto place = order_.find(directory);
  if (place == order_.end()) return;
  addSubdirectories(place);
  place->isVisited = true;
  auto items = place->entries + 1;
  auto used = items - std::min(std::exchange(place->usedItems, items), items);
  auto hits = fromCache ? std::min(used, place->unusedItems) : 0;
  place->unusedItems = 0;
  // What the cache had anyway earns nothing, unless a change there would have to list it again.
  bool isMiss = used > hits && (!fromCache || leases_.lacksEntryLeases(directory));
  budget_.hit(hits);
  hits_ += hits != 0;
  if (!isMiss) return;
  budget_.missed(used - hits);
  fetchMore();
}

void ListAhead::addSubdirectories(Place place) {
  auto from = std::max(place->knownTo, MetadataCache::kFirstCookie);
  KJ_IF_MAYBE(listing, cache_.peekListing(place->ino, from)) {
    if (listing->entries.size() == 0) return;
    auto before = order_.endOfSubtree(place);
    for (const auto& entry : listing->entries) {
      if (entry.kind != schema::Kind::DIRECTORY) continue;
      place->hasSubdirectories = true;
      order_.add(before, entry.ino, place, nodesMax());
    }
    place->entries += listing->entries.size();
    place->knownTo = listing->entries.back().cookie;
  }
}

// --- fetching ---

bool ListAhead::isWanted(Place place) {
  if (place->isVisited || place->depth == 0) return false;
  if (leases_.lacksEntryLeases(place->ino)) return true;
  return !place->isFetched &&
         cache_.peekListing(place->ino, MetadataCache::kFirstCookie) == nullptr;
}

std::vector<InodeId> ListAhead::choose(uint32_t room) {
  // While more is ready than could be fetched, the budget grows for a larger call.
  std::vector<InodeId> chosen;
  uint32_t readyItems = 0, passed = 0;
  for (auto place = order_.current(); place != order_.end(); place = order_.next(place)) {
    if (chosen.size() >= std::min<size_t>(room, kTreesPerCallMax) ||
        passed >= kDirEntriesPerAnswerMax)
      break;
    if (readyItems > (chosen.empty() ? room : itemsPerCallMax())) break;
    if (place->isVisited || (staysShallow_ && place->depth > deepest_)) {
      ++passed;
    } else if (isWanted(place) && place->entriesAtLeast < room) {
      chosen.push_back(place->ino);
    } else {
      addSubdirectories(place);
      readyItems += std::max(place->entries, place->entriesAtLeast) + 1;
      ++passed;
    }
  }
  restsFor_ = chosen.empty() ? passed / 4 : 0;
  return chosen;
}

uint32_t ListAhead::levelsBelow(Place place) const {
  return staysShallow_ ? deepest_ - place->depth : UINT32_MAX;
}

void ListAhead::fetchMore() {
  uint32_t room = std::min<uint64_t>(budget_.items(), itemsPerCallMax());
  if (!fetching_.empty() || descents_ < kDescentsMin || room < kItemsPerCallMin) return;
  if (!mayFetch()) return;
  fetching_ = choose(room);
  if (!fetching_.empty()) tasks_.add(fetch(room));
}

bool ListAhead::mayFetch() {
  return cache_.valid() && !oplog_.isReplaying();
}

Task<std::optional<capnp::Response<ListAhead::Results>>> ListAhead::askTrees(
    std::vector<Tree> trees, uint32_t room, bool wantsLeases) {
  auto make = [&trees, room, wantsLeases](schema::Session::Client& session) {
    auto request = session.listTreesRequest();
    auto list = request.initTrees(trees.size());
    for (unsigned i = 0; i < list.size(); ++i) {
      list[i].setIno(trees[i].ino.value);
      list[i].setLevels(trees[i].levels);
    }
    request.setEntriesMax(room);
    request.setOwn(wantsLeases);
    return request;
  };
  auto era = session_.era();
  // It may overtake queued commands, because the cache keeps nothing that they change (M3, M4).
  kj::Promise<capnp::Response<Results>> asked = session_.ask<Results>(make);
  auto tried = co_await attempt(kj::mv(asked));
  if (era != session_.era()) co_return std::nullopt;  // it may have overtaken their replay
  KJ_IF_MAYBE(answer, tried.value) {
    if (answer->getErr() == Errno::OK) co_return kj::mv(*answer);
  }
  co_return std::nullopt;
}

Task<void> ListAhead::fetch(uint32_t room) {
  std::vector<Tree> trees;
  trees.reserve(fetching_.size());
  for (auto ino : fetching_) trees.push_back({ino, levelsBelow(order_.find(ino))});
  DirectoryLeases::Question question(leases_, fetching_);
  auto answer = co_await askTrees(kj::mv(trees), room, question.wants());
  fetching_.clear();
  replied_.wake();
  if (!answer) co_return;
  keep(*answer, question);
  fetchMore();
}

void ListAhead::keep(Results::Reader answer, DirectoryLeases::Question& question) {
  for (auto listing : answer.getListings()) {
    InodeId directory(listing.getIno());
    auto items = listing.getEntries().size() + 1;
    budget_.fetched(items);
    cache_.insert(directory, MetadataCache::kFirstCookie, listing);
    question.answered(directory, listing);
    auto place = order_.find(directory);
    if (place == order_.end()) continue;
    place->isFetched = true;
    place->unusedItems = items;
    addSubdirectories(place);
  }
  auto tooLarge = order_.find(InodeId(answer.getNext()));
  if (tooLarge != order_.end()) tooLarge->entriesAtLeast = answer.getNextEntries();
}

bool ListAhead::isFetching(InodeId directory) const {
  return std::ranges::find(fetching_, directory) != fetching_.end();
}

Task<void> ListAhead::fetched(InodeId directory) {
  // A reply may end before this directory, which the next request then names again.
  for (uint32_t replies = 0; replies < kRepliesAwaitedMax && isFetching(directory); ++replies)
    co_await replied_.next();
}

}  // namespace dfs
