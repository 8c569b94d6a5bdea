#include "fuse-client/remote/store_syncer.h"

#include <list>
#include <set>

namespace dfs {

Task<Outcome<SyncStamps>> StoreSyncer::sync(std::vector<ChainId> chains) {
  auto era = session_.era();
  std::set<ChainId> left(chains.begin(), chains.end());
  SyncStamps result;
  Backoff backoff(env_, 20, 1000);
  auto beganMs = env_.clock.bootMs();
  while (!left.empty()) {
    co_await session_.viewAtLeast(session_.sessionView());
    if (era != session_.era()) co_return Errno::IO;
    auto viewSeen = session_.view().version;
    std::map<NodeId, std::vector<std::pair<ChainId, uint64_t>>> perNode;
    std::map<ChainId, std::pair<uint64_t, size_t>> wanted;  // epoch, members that must answer
    for (auto id : left) {
      auto chain = session_.view().chain(id);
      if (chain == nullptr || chain->servingCount() == 0) continue;
      wanted[id] = {chain->epoch, chain->servingCount()};
      for (auto& member : chain->members) {
        if (member.state == MemberState::SERVING) {
          perNode[member.node].push_back({id, chain->epoch});
        }
      }
    }
    std::list<ChainWaits::Wait> waits;
    for (auto id : left) waits.emplace_back(session_.chainWaits(), id, beganMs);
    if (wanted.empty()) {
      co_await session_.viewAfter(viewSeen);
      continue;
    }
    SyncStamps answers;
    auto promises = kj::heapArrayBuilder<kj::Promise<void>>(perNode.size());
    for (auto& [node, list] : perNode) {
      promises.add(
          syncNode(node, list).then([&answers, of = node, held = list](const SharedSync& one) {
            if (one->err != Errno::OK) return;
            for (auto& [chain, epoch] : held) {
              auto from = one->servedFrom.find(chain);
              if (from != one->servedFrom.end()) {
                answers[chain].push_back({of, one->since, from->second});
              }
            }
          }));
    }
    auto all = kj::joinPromises(promises.finish());
    for (auto& [chain, at] : wanted) {
      all = all.exclusiveJoin(session_.epochAfter(chain, at.first, era));
    }
    auto failure = co_await attempt(kj::mv(all));
    if (era != session_.era()) co_return Errno::IO;
    KJ_IF_MAYBE(e, failure) {
      if (!mayRetry(*e)) kj::throwFatalException(kj::mv(*e));
    }
    for (auto& [chain, at] : wanted) {
      auto& got = answers[chain];
      if (got.size() != at.second) continue;
      result[chain] = kj::mv(got);
      left.erase(chain);
    }
    if (!left.empty() && session_.view().version == viewSeen) {
      co_await backoff.wait().exclusiveJoin(session_.viewAfter(viewSeen));
    }
  }
  co_return kj::mv(result);
}

kj::Promise<StoreSyncer::SharedSync> StoreSyncer::syncNode(
    NodeId node, const std::vector<std::pair<ChainId, uint64_t>>& chains) {
  auto& to = syncing_[node];
  if (to.next.get() == nullptr) to.next = kj::heap<SyncBatch>();
  for (auto& [chain, epoch] : chains) {
    auto& at = to.next->chains[chain];
    at = kj::max(at, epoch);
  }
  auto pair = kj::newPromiseAndFulfiller<SharedSync>();
  to.next->waiters.push_back(kj::mv(pair.fulfiller));
  if (!to.underWay) {
    to.underWay = true;
    tasks_.add(runSyncs(node, to));
  }
  return kj::mv(pair.promise);
}

Task<void> StoreSyncer::runSyncs(NodeId node, Syncing& syncing) {
  while (syncing.next.get() != nullptr) {
    auto batch = kj::mv(syncing.next);
    std::erase_if(batch->waiters, [](auto& waiter) { return !waiter->isWaiting(); });
    if (batch->waiters.empty()) continue;
    kj::Promise<SyncOne> call = syncCall(node, batch->chains);
    auto tried = co_await attempt(kj::mv(call));
    SharedSync answer;
    KJ_IF_MAYBE(one, tried.value) answer = std::make_shared<const SyncOne>(kj::mv(*one));
    for (auto& waiter : batch->waiters) {
      if (answer != nullptr) waiter->fulfill(SharedSync(answer));
      KJ_IF_MAYBE(e, tried.failure) waiter->reject(kj::cp(*e));
    }
  }
  syncing.underWay = false;
}

Task<StoreSyncer::SyncOne> StoreSyncer::syncCall(NodeId node, std::map<ChainId, uint64_t> chains) {
  auto silence = calls_.failOnSilence<schema::StorageDaemon::Client>(node, false);
  auto opened = calls_.doors().storage(node, false).exclusiveJoin(kj::mv(silence));
  auto client = co_await kj::mv(opened);
  ++calls_.counts().calls;
  auto request = client.syncRequest();
  calls_.fillContext(request.initAt(), 0);
  auto list = request.initChains(chains.size());
  uint32_t i = 0;
  for (auto& [chain, epoch] : chains) {
    list[i].setChain(static_cast<uint32_t>(chain.value));
    list[i].setEpoch(epoch);
    ++i;
  }
  using Answer = capnp::Response<schema::StorageDaemon::SyncResults>;
  kj::Promise<Answer> sent = request.send();
  auto silent = calls_.failOnSilence<Answer>(node, false);
  auto answer = co_await sent.exclusiveJoin(kj::mv(silent));
  SyncOne one;
  one.err = answer.getErr();
  one.since = answer.getSince();
  auto from = answer.getServedFrom();
  if (one.err == Errno::OK && from.size() == chains.size()) {
    i = 0;
    for (auto& [chain, epoch] : chains) one.servedFrom[chain] = from[i++];
  }
  if (one.err == Errno::NOT_LIVE) co_await session_.renewal();
  co_return kj::mv(one);
}

}  // namespace dfs
