#include "storaged/service/block_rights.h"

#include "common/async/retry.h"
#include "common/async/waiting.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kCachedRightsMax = 65'536;
constexpr size_t kRightsWaitersPerMachineMax = 256;  // each may hold a write in memory

}  // namespace

kj::Promise<Errno> BlockRights::require(Asker asker, std::vector<Need> needs) {
  if (!asker.session) return Errno::NOT_LIVE;
  if (needs.empty() || needs.size() > kBlocksPerQuestionMax) return Errno::INVAL;
  if (isCached(asker, needs)) return Errno::OK;
  auto& waiting = waiting_[asker.machine];
  if (waiting >= kRightsWaitersPerMachineMax) return Errno::AGAIN;
  ++waiting;
  auto pair = kj::newPromiseAndFulfiller<Errno>();
  auto [queue, isNew] = queues_.try_emplace(asker);
  queue->second.push_back({kj::mv(needs), kj::mv(pair.fulfiller)});
  if (isNew) tasks_.add(serve(asker));
  return kj::mv(pair.promise);
}

bool BlockRights::isCached(const Asker& asker, const std::vector<Need>& needs) {
  auto nowMs = env_.clock.bootMs();
  return std::all_of(needs.begin(), needs.end(), [&](const Need& need) {
    auto found = cache_.find({asker, need.block});
    return found != cache_.end() && nowMs < found->second.untilMs && found->second.meets(need);
  });
}

void BlockRights::remember(const Asker& asker, const Rights& rights) {
  if (cache_.size() + rights.size() > kCachedRightsMax) cache_.clear();
  for (auto& [block, right] : rights) cache_[{asker, block}] = right;
}

Task<void> BlockRights::serve(Asker asker) {
  for (auto& queue = queues_[asker]; !queue.empty();) {
    std::vector<Waiter> batch;
    Rights wanted;
    while (!queue.empty() && wanted.size() + queue.front().needs.size() <= kBlocksPerQuestionMax) {
      for (auto& need : queue.front().needs) wanted.try_emplace(need.block);
      batch.push_back(kj::mv(queue.front()));
      queue.pop_front();
    }
    auto rights = co_await ask(asker, kj::mv(wanted));
    if (rights.ok()) remember(asker, *rights);
    for (auto& waiter : batch) {
      auto err = rights.err();
      for (auto& need : waiter.needs) {
        if (err == Errno::OK && !rights->at(need.block).meets(need)) err = Errno::ACCESS;
      }
      waiter.done->fulfill(kj::mv(err));
    }
    waiting_[asker.machine] -= batch.size();
    if (waiting_[asker.machine] == 0) waiting_.erase(asker.machine);
  }
  queues_.erase(asker);
}

Task<Outcome<BlockRights::Rights>> BlockRights::ask(Asker asker, Rights rights) {
  auto registry = registry_();
  if (registry == nullptr) co_return Errno::AGAIN;
  auto request = KJ_ASSERT_NONNULL(registry).blockRightsRequest();
  toWire(asker.machine, request.initMachine());
  request.setSession(asker.session.value);
  auto blocks = request.initBlocks(static_cast<unsigned>(rights.size()));
  unsigned i = 0;
  for (auto& one : rights) blocks.set(i++, one.first.value);
  auto untilMs = env_.clock.bootMs() + kBlockRightMs;
  kj::Promise<capnp::Response<schema::Registry::BlockRightsResults>> sent = request.send();
  auto tried = co_await attempt(withTimeout(env_, kBlockRightMs, kj::mv(sent)));
  if (tried.value == nullptr || env_.clock.bootMs() >= untilMs) co_return Errno::AGAIN;
  auto& answer = KJ_ASSERT_NONNULL(tried.value);
  if (answer.getErr() == Errno::NOT_LIVE) co_return Errno::NOT_LIVE;
  auto told = answer.getRights();
  if (answer.getErr() != Errno::OK || told.size() != rights.size()) co_return Errno::AGAIN;
  i = 0;
  for (auto& one : rights) {
    one.second = {told[i].getReadableBytes(), told[i].getWritable(), untilMs};
    ++i;
  }
  co_return kj::mv(rights);
}

}  // namespace dfs
