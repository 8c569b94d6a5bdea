#include "storaged/chain/links.h"

#include "common/async/retry.h"
#include "common/base/limits.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kProbeMs = 1'500;    // a round
constexpr uint64_t kSuspiciousMs = 20;  // that a padded probe takes longer than the fastest
constexpr uint32_t kBulkProbeBytes = 128U << 10;
constexpr uint64_t kBulkProbeEveryMs = 15'000;  // so that probes do not use up a slow link
constexpr uint64_t kCongestedBytesPerMs = 750;  // both directions together
constexpr uint32_t kRoundsUntilTold = 2;
constexpr uint32_t kProbationRounds = 8;
constexpr uint32_t kRoundsUntilEnded = 3;  // the connection for data

}  // namespace

Links::Links(Env& env, ViewKeeper& keeper, Peers& data, std::function<uint64_t()> interfaceBytes)
    : env_(env),
      keeper_(keeper),
      data_(data),
      own_(env, keeper),
      interfaceBytes_(kj::mv(interfaceBytes)),
      running_(kj::Promise<void>(run()).eagerlyEvaluate([](kj::Exception&& e) {
        KJ_LOG(ERROR, "connections to other stores are no longer monitored", e);
      })) {}

std::map<NodeId, LinkFault> Links::faults() const {
  std::map<NodeId, LinkFault> all;
  for (auto& [node, link] : links_) {
    auto* info = keeper_.view().node(node);
    bool isSame = info != nullptr && info->incarnation == link.incarnation;
    if (isSame && link.flaps) all[node] = LinkFault::SLOW;
    if (isSame && link.failedRounds >= kRoundsUntilTold) all[node] = link.fault;
  }
  return all;
}

bool Links::isCongested() const {
  return env_.clock.bootMs() < congestedUntilMs_;
}

void Links::chooseLinks() {
  auto before = std::exchange(links_, {});
  auto& view = keeper_.view();
  auto add = [&](const auto& members) {
    for (auto& member : members) {
      auto* node = view.node(member.node);
      if (node != nullptr && node->online) links_[member.node].incarnation = node->incarnation;
    }
  };
  for (auto& [id, chain] : view.chains) {
    if (chain.stateOf(keeper_.self()) == nullptr) continue;
    add(chain.members);
    for (auto& stripe : chain.stripes) {
      if (keeper_.isHead(id)) add(stripe.members);
    }
  }
  links_.erase(keeper_.self());
  for (auto& [id, link] : before) {
    auto* node = view.node(id);
    if (node == nullptr || node->incarnation != link.incarnation) continue;
    // One that is offline and half reachable may register again at any time.
    bool isFaulty = link.failedRounds > 0 && (node->online || link.fault != LinkFault::NO_ANSWER);
    if (isFaulty || link.flaps || links_.contains(id)) links_[id] = kj::mv(link);
  }
}

NodeId Links::nextToPad() const {
  // A link that seems to work and leaves this host, so that a fault of this host shows at once.
  auto& view = keeper_.view();
  auto* self = view.node(keeper_.self());
  auto rank = [&](auto& entry) {
    bool isLocal = self != nullptr && view.node(entry.first)->host == self->host;
    return std::tuple(entry.second.failedRounds > 0, isLocal, entry.first <= padded_);
  };
  return links_.empty() ? NodeId() : std::ranges::min_element(links_, {}, rank)->first;
}

Task<std::optional<uint64_t>> Links::probe(NodeId node, uint32_t bytes, uint64_t untilMs) {
  auto beganMs = env_.clock.bootMs();
  kj::Promise<schema::StoreDoor::Client> door = own_.door(node);
  auto asked = door.then([bytes](schema::StoreDoor::Client opened) {
    auto request = opened.adminRequest();
    request.initPadding(bytes);
    return request.send().ignoreResult();
  });
  auto& link = links_.at(node);
  link.unanswered = Probe{bytes, asked.fork()};
  bool answered = co_await awaitProbe(link, untilMs);
  if (!answered) co_return std::nullopt;
  co_return env_.clock.bootMs() - beganMs;
}

Task<bool> Links::awaitProbe(Link& link, uint64_t untilMs) {
  auto ended = attempt(link.unanswered->answered.addBranch());
  auto leftMs = untilMs - kj::min(untilMs, env_.clock.bootMs());
  auto tried = co_await attempt(withTimeout(env_, leftMs, kj::mv(ended)));
  KJ_IF_MAYBE(failure, tried.value) {
    link.unanswered.reset();
    if (*failure == nullptr) co_return true;
    link.fault = LinkFault::NO_ANSWER;
  }
  if (link.fault == LinkFault::NONE) link.fault = LinkFault::SLOW;
  co_return false;
}

LinkFault Links::abandonProbe(NodeId node) {
  auto& link = links_.at(node);
  auto bytes = link.unanswered ? link.unanswered->bytes : 0;
  link.unanswered.reset();
  own_.silent(node);
  if (bytes == kBulkProbeBytes) return LinkFault::SLOW;
  // A new connection's handshake has large packets too.
  bool dropsLarge = bytes != 0 || link.fault == LinkFault::DROPS_LARGE;
  return dropsLarge ? LinkFault::DROPS_LARGE : LinkFault::NO_ANSWER;
}

Task<LinkFault> Links::examine(NodeId node, bool padded) {
  auto& link = links_.at(node);
  auto untilMs = env_.clock.bootMs() + kProbeMs;
  if (link.unanswered) {
    bool answered = co_await awaitProbe(link, untilMs);
    if (!answered) co_return abandonProbe(node);
    link.fault = LinkFault::SLOW;
  }
  // A firewall may let old connections live.
  if (data_.takeFailedDial(node)) own_.silent(node);
  auto ms = co_await probe(node, 0, untilMs);
  if (!ms) co_return link.fault;
  link.fastestMs = kj::min(link.fastestMs, *ms);
  if (!padded && link.probation == 0) co_return LinkFault::NONE;
  ms = co_await probe(node, kProbePaddingBytes, untilMs);
  if (!ms) co_return link.fault;
  if (*ms < link.fastestMs + kSuspiciousMs && !link.bulkFailed) co_return LinkFault::NONE;
  // The last bulk probe stands for a while, unless the link has clearly changed.
  bool isAsBefore =
      link.bulkFailed ? 4 * *ms > link.paddedMs : link.probation == 0 && *ms < 2 * link.paddedMs;
  if (!isAsBefore || env_.clock.bootMs() >= link.nextBulkMs) {
    link.paddedMs = *ms;
    ms = co_await probe(node, kBulkProbeBytes, untilMs);
    link.nextBulkMs = ms || link.bulkFailed ? untilMs + kBulkProbeEveryMs : 0;
    link.bulkFailed = !ms;
  }
  co_return link.bulkFailed ? LinkFault::SLOW : LinkFault::NONE;
}

Task<void> Links::check(NodeId node, bool padded) {
  auto fault = co_await examine(node, padded);
  auto& link = links_.at(node);
  link.fault = fault;
  if (fault == LinkFault::NONE) {
    link.failedRounds = 0;
    if (link.probation == 1) link.flaps = false;
    if (link.probation > 0) --link.probation;
    co_return;
  }
  if (link.failedRounds == 0 && link.probation > 0) link.flaps = true;
  link.probation = kProbationRounds;
  if (++link.failedRounds != kRoundsUntilEnded || fault == LinkFault::SLOW) co_return;
  KJ_LOG(WARNING, "a store that is online cannot be reached from here", node);
  data_.silent(node);
}

Task<void> Links::run() {
  for (bool padsAll = false;;) {
    auto over = env_.clock.sleep(kProbeMs);
    auto beganMs = env_.clock.bootMs();
    auto bytes = interfaceBytes_();
    chooseLinks();
    padded_ = nextToPad();
    auto checks = kj::heapArrayBuilder<kj::Promise<void>>(links_.size());
    for (auto& [node, link] : links_) checks.add(check(node, padsAll || node == padded_));
    co_await kj::joinPromises(checks.finish());
    padsAll = padded_ && links_.at(padded_).failedRounds > 0;
    co_await kj::mv(over);
    auto nowMs = env_.clock.bootMs();
    bool failed =
        std::ranges::any_of(links_, [](auto& one) { return one.second.failedRounds > 0; });
    if (failed && interfaceBytes_() > bytes + kCongestedBytesPerMs * (nowMs - beganMs))
      congestedUntilMs_ = nowMs + kBulkProbeEveryMs + kProbationRounds * kProbeMs;
  }
}

}  // namespace dfs
