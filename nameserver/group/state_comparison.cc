#include "nameserver/group/state_comparison.h"

#include "nameserver/group/peer_wire.h"
#include "nameserver/meta/store.h"

namespace dfs {
namespace {

constexpr uint64_t kFirstComparisonMs = 3'000;  // after an election
constexpr uint64_t kBetweenPassesMs = 60'000;
constexpr uint64_t kBetweenRangesMsMin = 200;
constexpr uint64_t kComparisonRestPerWork = 50;  // so it takes 2 % of the slowest member's time
constexpr uint64_t kComparisonAnswerMs = 5'000;
constexpr uint64_t kAskForRepairsMs = 2'000;

template <typename T>
kj::Promise<T> answerOr(Env& env, const T& otherwise, kj::Promise<T> answer) {
  // A member may be down or behind.
  return withTimeout(env, kComparisonAnswerMs, kj::mv(answer)).catch_([otherwise](kj::Exception&&) {
    return otherwise;
  });
}

}  // namespace

std::optional<uint64_t> majorityDigest(const std::map<MemberId, uint64_t>& digests,
                                       size_t members) {
  std::map<uint64_t, size_t> votes;
  for (auto [member, digest] : digests) {
    if (2 * ++votes[digest] > members) return digest;
  }
  return std::nullopt;
}

StateComparison::StateComparison(Env& env, RaftReplicator& replicator, RpcTransport& transport,
                                 StateDigests& own)
    : env_(env),
      replicator_(replicator),
      transport_(transport),
      own_(own),
      comparing_(compareForever()),
      asking_(askForRepairsForever()) {}

void StateComparison::describe(GroupFacts& facts) const {
  facts.repairs = repairs_;
  facts.repairs[replicator_.self()] = own_.lastRepair;
  facts.statesDiffer = mismatchInThisPass_ || mismatchInLastPass_;
}

std::map<MemberId, schema::CheckedPeer::Client> StateComparison::peers() {
  std::map<MemberId, schema::CheckedPeer::Client> all;
  for (auto& member : replicator_.configuration().members) {
    auto peer = transport_.checkedPeer(member.id);
    KJ_IF_MAYBE(client, peer) {
      if (replicator_.leading() && replicator_.progress(member.id).fit())
        all.emplace(member.id, *client);
    }
  }
  return all;
}

Task<void> StateComparison::compareForever() {
  for (;;) {
    while (!replicator_.leading()) co_await replicator_.nextTerm();
    auto place = own_.lastPlace();
    mismatchInThisPass_ = mismatchInLastPass_ = false;
    for (auto restMs = kFirstComparisonMs;;) {
      auto rest = env_.clock.sleep(restMs);
      co_await rest.exclusiveJoin(replicator_.nextTerm());
      if (!replicator_.leading()) break;
      auto workMs = co_await prefetch(place);
      if (!replicator_.leading()) break;
      place = co_await compare(place);
      if (!replicator_.leading()) break;
      restMs = kj::max(kBetweenRangesMsMin, kComparisonRestPerWork * workMs);
      if (place.table < kKvTablesMax) continue;
      place = {};
      restMs += kBetweenPassesMs;
      mismatchInLastPass_ = std::exchange(mismatchInThisPass_, false);
    }
  }
}

Task<uint64_t> StateComparison::prefetch(StatePlace from) {
  // How long the slowest member has worked.
  kj::Vector<kj::Promise<uint64_t>> asked;
  asked.add(answerOr<uint64_t>(env_, 0, own_.prefetch(from)));
  for (auto& [member, peer] : peers()) {
    auto request = peer.prefetchRequest();
    toWire(from, request.initFrom());
    auto workMs = request.send().then([](auto&& answer) { return answer.getWorkMs(); });
    asked.add(answerOr<uint64_t>(env_, 0, kj::mv(workMs)));
  }
  auto workMs = co_await kj::joinPromises(asked.releaseAsArray());
  co_return kj::min(*std::max_element(workMs.begin(), workMs.end()), kComparisonAnswerMs);
}

Task<StatePlace> StateComparison::compare(StatePlace from) {
  // Where the next range begins. The calls overtake no message of the log, so nobody has applied more than this when they arrive.
  auto index = replicator_.status().lastIndex;
  std::map<MemberId, kj::Promise<uint64_t>> asked;
  for (auto& [member, peer] : peers()) {
    auto request = peer.digestRequest();
    toWire(from, request.initFrom());
    request.setIndex(index);
    auto digest = request.send().then([](auto&& answer) { return answer.getDigest(); });
    asked.emplace(member, answerOr<uint64_t>(env_, 0, kj::mv(digest)));
  }
  auto own = co_await attempt(withTimeout(env_, kComparisonAnswerMs, own_.digest(from, index)));
  KJ_IF_MAYBE(failure, own.failure) {
    // A lone name server goes on behind its damage.
    if (!mayRetry(*failure)) from = {static_cast<uint8_t>(from.table + 1)};
    co_return from;
  }
  auto& range = KJ_ASSERT_NONNULL(own.value);
  if (range.digest == 0) co_return from;
  Digests digests;
  digests[replicator_.self()] = range.digest;
  for (auto& one : asked) {
    auto digest = co_await kj::mv(one.second);
    if (digest != 0) digests[one.first] = digest;
  }
  co_await judge(kj::mv(digests), index);
  co_return range.end;
}

Task<void> StateComparison::judge(Digests digests, uint64_t index) {
  auto own = digests.at(replicator_.self());
  auto right = majorityDigest(digests, replicator_.configuration().members.size());
  for (auto& one : digests) {
    if (one.second == right.value_or(own)) continue;
    if (!right) {
      KJ_LOG(ERROR, "the metadata of the name servers differs, and no majority agrees", index);
      mismatchInThisPass_ = true;
    } else if (one.first == replicator_.self()) {
      own_.outvoted(index);
    } else if (auto fit = peers(); fit.contains(one.first)) {
      auto request = fit.at(one.first).outvotedRequest();
      request.setIndex(index);
      co_await attempt(withTimeout(env_, kComparisonAnswerMs, request.send().ignoreResult()));
    }
  }
}

Task<void> StateComparison::askForRepairsForever() {
  for (;;) {
    while (!replicator_.leading() || replicator_.configuration().members.size() == 1)
      co_await replicator_.changed();
    auto fit = peers();
    for (auto& one : fit) {
      auto asked = one.second.lastRepairRequest().send().then([](auto&& answer) {
        return Repair{answer.getTime(), answer.getDamage()};
      });
      auto answered = answerOr(env_, repairs_[one.first], kj::mv(asked));
      auto repair = co_await kj::mv(answered);
      repairs_[one.first] = kj::mv(repair);
    }
    std::erase_if(repairs_,
                  [this](auto& one) { return !replicator_.configuration().find(one.first); });
    co_await env_.clock.sleep(kAskForRepairsMs);
  }
}

}  // namespace dfs
