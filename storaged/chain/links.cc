#include "storaged/chain/links.h"

#include "common/async/retry.h"

namespace dfs {
namespace {

constexpr uint64_t kProbeMs = 2'000;
constexpr uint32_t kRoundsUntilTold = 2;
constexpr uint32_t kRoundsUntilEnded = 3;  // the connection for data

}  // namespace

Links::Links(Env& env, ViewKeeper& keeper, Peers& data)
    : env_(env),
      keeper_(keeper),
      data_(data),
      own_(env, keeper),
      running_(kj::Promise<void>(run()).eagerlyEvaluate([](kj::Exception&& e) {
        KJ_LOG(ERROR, "connections to other stores are no longer monitored", e);
      })) {}

std::vector<NodeId> Links::unreached() const {
  std::vector<NodeId> all;
  for (auto& [life, rounds] : missed_) {
    if (rounds >= kRoundsUntilTold) all.push_back(life.first);
  }
  return all;
}

std::vector<Links::Life> Links::toAsk() const {
  std::vector<Life> all;
  if (!keeper_.mayServe()) return all;  // its view may be old
  std::set<NodeId> nodes;
  for (auto& [life, rounds] : missed_) nodes.insert(life.first);
  for (auto& [id, chain] : keeper_.view().chains) {
    nodes.insert(chain.successorOf(keeper_.self()).orDefault(NodeId()));
  }
  for (auto id : nodes) {
    auto node = keeper_.view().node(id);
    if (node != nullptr && node->online) all.emplace_back(id, node->incarnation);
  }
  return all;
}

kj::Promise<bool> Links::answers(NodeId node) {
  kj::Promise<schema::StoreDoor::Client> door = own_.door(node);
  auto asked = door.then(
      [](schema::StoreDoor::Client opened) { return opened.adminRequest().send().ignoreResult(); });
  return withTimeout(env_, kProbeMs, kj::mv(asked))
      .then([]() { return true; }, [](kj::Exception&&) { return false; });
}

Task<void> Links::run() {
  for (;;) {
    auto over = env_.clock.timer().afterDelay(kProbeMs * kj::MILLISECONDS);
    auto lives = toAsk();
    auto asked = kj::heapArrayBuilder<kj::Promise<bool>>(lives.size());
    for (auto& life : lives) asked.add(answers(life.first));
    auto answered = co_await kj::joinPromises(asked.finish());
    auto before = std::exchange(missed_, {});
    for (size_t i = 0; i < lives.size(); ++i) {
      if (answered[i]) continue;
      auto node = lives[i].first;
      auto rounds = missed_[lives[i]] = before[lives[i]] + 1;
      own_.silent(node);
      if (rounds != kRoundsUntilEnded) continue;
      KJ_LOG(WARNING, "a store that is online cannot be reached from here", node);
      data_.silent(node);
    }
    co_await kj::mv(over);
  }
}

}  // namespace dfs
