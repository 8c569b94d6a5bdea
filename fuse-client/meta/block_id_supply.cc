#include "fuse-client/meta/block_id_supply.h"

namespace dfs {
namespace {

constexpr uint32_t kUnwantedMax = 4;  // answers with nothing else, then there is no room elsewhere
constexpr uint64_t kViewLagMs = 100;

}  // namespace

capnp::Request<schema::Session::AllotParams, schema::Session::AllotResults>
BlockIdSupply::newRequest(schema::Session::Client& session) const {
  auto request = session.allotRequest();
  if (!kind_.policy.isDefault()) toWire(kind_.policy, request.initPolicy());
  request.setSmall(kind_.small);
  return request;
}

bool BlockIdSupply::isAvoided(const Range& range) {
  return session_.pools().isAvoidable(range.chain, kind_.policy);
}

kj::Promise<Outcome<BlockIdSupply::Fresh>> BlockIdSupply::nextForSmallFile() {
  forgetOldSession();
  if (--filesUntilRunsFetch_ == 0) {
    // Early enough that the next batch is here before this one is used up.
    filesUntilRunsFetch_ = kFilesPerRun * kRunsPerBatch / (runs_.empty() ? 2 : 1);
    tasks_.add(kj::Promise<void>(fetchRuns()).catch_([](kj::Exception&& e) {
      KJ_LOG(WARNING, "block ids could not be prefetched", e);
    }));
  }
  while (!runs_.empty() && isAvoided(runs_.front())) runs_.pop_front();
  if (runs_.empty()) return next(nullptr);
  auto& run = runs_.front();
  Fresh fresh{BlockId(run.chain, run.first++), run.batch};
  if (--run.count == 0) runs_.pop_front();
  return Outcome<Fresh>(fresh);
}

Task<void> BlockIdSupply::fetchRuns() {
  // The name server chooses the chains with a first, small allotment.
  auto era = session_.era();
  std::vector<uint32_t> chains;
  auto ask = [this, &chains](schema::Session::Client& session) {
    auto request = newRequest(session);
    request.setOnChains(kj::arrayPtr(chains.data(), chains.size()));
    request.setBlocks(kRunsPerBatch * (chains.empty() ? 1 : kFilesPerRun));
    return request;
  };
  auto placed = co_await session_.ask<schema::Session::AllotResults>(kj::cp(ask));
  for (auto range : placed.getRanges()) chains.push_back(range.getChain());
  if (chains.empty()) co_return;
  auto answer = co_await session_.ask<schema::Session::AllotResults>(kj::cp(ask));
  if (answer.getErr() != Errno::OK || era != session_.era()) co_return;
  ++batches_;
  for (auto range : answer.getRanges()) {
    if (range.getCount() != 0)
      runs_.push_back({ChainId(range.getChain()), range.getFirst(), range.getCount(), batches_});
  }
}

void BlockIdSupply::forgetOldSession() {
  if (era_ == session_.era()) return;
  era_ = session_.era();
  runs_.clear();
  ranges_.clear();
  forCopies_.clear();
  left_ = 0;
}

void BlockIdSupply::refused(uint64_t batch) {
  std::erase_if(runs_, [&](const Range& run) { return run.batch <= batch; });
  std::erase_if(ranges_, [&](const Range& range) {
    if (range.batch > batch) return false;
    left_ -= range.count;
    return true;
  });
}

kj::Maybe<BlockIdSupply::Fresh> BlockIdSupply::pop(kj::Maybe<ChainId> notOn) {
  forgetOldSession();
  for (auto tries = ranges_.size(); tries > 0; --tries) {
    auto range = ranges_.front();
    ranges_.pop_front();
    if (isAvoided(range)) {
      left_ -= range.count;
      avoidedBatch_ = kj::max(avoidedBatch_, range.batch);
      continue;
    }
    bool wrong = false;
    KJ_IF_MAYBE(chain, notOn) wrong = *chain == range.chain;
    if (wrong) {
      ranges_.push_back(range);
      continue;
    }
    Fresh fresh{BlockId(range.chain, range.first), range.batch};
    ++range.first;
    --left_;
    if (--range.count > 0) ranges_.push_back(range);
    return fresh;
  }
  return nullptr;
}

Task<Outcome<BlockIdSupply::Fresh>> BlockIdSupply::next(kj::Maybe<ChainId> notOn) {
  auto firstBatch = batches_;
  for (uint32_t unwanted = 0;;) {
    KJ_IF_MAYBE(fresh, pop(notOn)) {
      if (left_ < batch_ / 2 && !aheadRuns_) {
        aheadRuns_ = true;
        kj::Promise<Errno> ahead = fetch();
        tasks_.add(ahead.then(
            [this](Errno) { aheadRuns_ = false; },  // whoever needs the ids is told the error
            [this](kj::Exception&& e) {
              aheadRuns_ = false;
              KJ_LOG(WARNING, "block ids could not be prefetched", e);
            }));
      }
      co_return *fresh;
    }
    // What is left lies on the chain that is not wanted. Nothing is left where many asked at once: others were quicker.
    if (left_ > 0 && ++unwanted > kUnwantedMax) co_return Errno::NO_SPACE;
    // Even new ids were of no use: the name server's view differs from this one.
    if (avoidedBatch_ > firstBatch) co_await session_.clock().sleep(kViewLagMs);
    auto err = co_await fetch();
    if (err != Errno::OK) co_return err;
  }
}

Task<Errno> BlockIdSupply::fetch() {
  auto before = left_;
  auto alone = co_await fetching_.alone();
  forgetOldSession();
  if (left_ > before) co_return Errno::OK;  // who came first has fetched for both
  auto era = session_.era();
  uint32_t count = batch_;
  auto answer = co_await session_.ask<schema::Session::AllotResults>(
      [this, count](schema::Session::Client& session) {
        auto request = newRequest(session);
        request.setBlocks(count);
        return request;
      });
  if (answer.getErr() != Errno::OK) co_return answer.getErr();
  if (era != session_.era()) co_return Errno::OK;  // asked by the old session: nobody's now
  forgetOldSession();
  ++batches_;
  for (auto range : answer.getRanges()) {
    if (range.getCount() == 0) continue;
    ranges_.push_back({ChainId(range.getChain()), range.getFirst(), range.getCount(), batches_});
    left_ += range.getCount();
  }
  batch_ = kj::min(batch_ * 2, kBatchMax);
  co_return Errno::OK;
}

Task<Outcome<BlockId>> BlockIdSupply::nextOn(ChainId chain,
                                             kj::Function<std::vector<ChainId>()> upcoming) {
  kj::Own<FifoLock::Hold> alone;
  for (forgetOldSession(); forCopies_[chain].empty(); forgetOldSession()) {
    if (alone.get() == nullptr) {
      awaitedChains_.insert(chain);
      alone = co_await fetchingForCopies_.alone();
      continue;
    }
    auto err = co_await fetchOn(chain, upcoming());
    if (err != Errno::OK) co_return err;
  }
  auto& ids = forCopies_[chain];
  auto block = ids.front();
  ids.erase(ids.begin());
  co_return block;
}

Task<Errno> BlockIdSupply::fetchOn(ChainId chain, std::vector<ChainId> upcoming) {
  upcoming.insert(upcoming.begin(), awaitedChains_.begin(), awaitedChains_.end());
  awaitedChains_.clear();
  std::set<ChainId> chains{chain};
  for (auto other : upcoming) {
    if (chains.size() < kBatchMax && forCopies_[other].size() <= kIdsPerChain / 2)
      chains.insert(other);
  }
  auto era = session_.era();
  auto ask = [this, chains](schema::Session::Client& session) {
    auto request = newRequest(session);
    auto list = request.initOnChains(static_cast<uint32_t>(chains.size()));
    uint32_t i = 0;
    for (auto one : chains) list.set(i++, static_cast<uint32_t>(one.value));
    request.setBlocks(list.size() * kIdsPerChain);
    return request;
  };
  auto answer = co_await session_.ask<schema::Session::AllotResults>(kj::mv(ask));
  if (answer.getErr() != Errno::OK) co_return answer.getErr();
  if (era != session_.era()) co_return Errno::IO;
  for (auto range : answer.getRanges()) {
    ChainId on(range.getChain());
    if (chains.erase(on) == 0) continue;
    for (uint32_t i = 0; i < std::min(range.getCount(), kIdsPerChain); ++i)
      forCopies_[on].emplace_back(on, range.getFirst() + i);
  }
  co_return forCopies_[chain].empty() ? Errno::NOT_SUP : Errno::OK;
}

}  // namespace dfs
