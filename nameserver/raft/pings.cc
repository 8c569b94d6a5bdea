#include "nameserver/raft/pings.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kPingEveryMs = 100;
constexpr uint64_t kPingAgainMs = 5;  // the member has not heard of this term yet
constexpr uint64_t kReachableMs = 2'000;
constexpr uint64_t kWarmMs = 5'000;

}  // namespace

Pings::Pings(Env& env, PeerTransport* transport, GroupClock& clock, std::function<Ping()> describe)
    : env_(env),
      transport_(transport),
      clock_(clock),
      describe_(kj::mv(describe)),
      supportedMs_(nowMs()) {}

void Pings::support(uint64_t term) {
  if (term > supportedTerm_) {
    earlierTerm_ = std::exchange(supportedTerm_, term);
    earlierMs_ = supportedMs_;
  }
  supportedMs_ = nowMs();
}

void Pings::notePredecessor(uint64_t quietMs, bool heardLeader) {
  // Every round of an earlier leader was answered by one of our quorum, after the right that it confirmed had begun.
  takeover_.lastRightMs = std::max(takeover_.lastRightMs, nowMs() - std::min(nowMs(), quietMs));
  takeover_.warm |= heardLeader && quietMs < kWarmMs;
}

void Pings::noteLogs(const Ping& ping) {
  std::erase_if(logs_, [&ping](auto& known) { return !ping.logs.contains(known.first); });
  for (auto [member, index] : ping.logs) logs_[member] = std::max(logs_[member], index);
}

void Pings::lead(MemberId self, uint64_t term, const Configuration& configuration) {
  if (std::exchange(leadTerm_, term) != term) {
    support(term);
    takeover_ = {};
    notePredecessor(nowMs() - earlierMs_, earlierTerm_ != 0);
  }
  quorum_ = configuration.quorum();
  std::erase_if(peers_, [&](auto& peer) { return configuration.find(peer.first) == nullptr; });
  for (auto& member : configuration.members) {
    if (member.id == self) continue;
    bool isNew = !peers_.contains(member.id);
    auto& peer = peers_[member.id];
    peer.voter = member.voter;
    if (!isNew) continue;
    peer.heardMs = nowMs();
    peer.pinging = pingForever(member.id, peer);
  }
  endRounds();
}

void Pings::stopLeading() {
  leadTerm_ = 0;
  peers_.clear();
  for (auto& waiter : std::exchange(waiters_, {})) {
    waiter.done->reject(KJ_EXCEPTION(DISCONNECTED, "this name server no longer leads"));
  }
}

kj::Promise<void> Pings::round() {
  if (leadTerm_ == 0) return KJ_EXCEPTION(DISCONNECTED, "this name server does not lead");
  support(leadTerm_);
  if (quorum_ == 1) return kj::READY_NOW;
  auto pair = kj::newPromiseAndFulfiller<void>();
  waiters_.push_back({++rounds_, kj::mv(pair.fulfiller)});
  roundWanted_.wake();
  return kj::mv(pair.promise);
}

void Pings::endRounds() {
  auto confirmed = [this](uint64_t round) {
    auto did = [round](auto& peer) { return peer.second.voter && peer.second.round >= round; };
    return 1 + static_cast<size_t>(std::count_if(peers_.begin(), peers_.end(), did)) >= quorum_;
  };
  while (!waiters_.empty() && confirmed(waiters_.front().round)) {
    waiters_.front().done->fulfill();
    waiters_.pop_front();
  }
}

Task<void> Pings::pingForever(MemberId member, Peer& peer) {
  for (bool counted = false;;) {
    auto round = rounds_;
    auto ping = describe_();
    // Before another clock has been heard, this machine's might be the wrong one.
    if (peer.reachable) ping.time = clock_.wallTime();
    noteLogs(ping);
    ping.logs = logs_;
    auto tried = co_await attempt(transport_->ping(member, ping));
    auto pauseMs = kPingEveryMs;
    bool confirms = false;
    peer.reachable = tried.value != nullptr;
    KJ_IF_MAYBE(pong, tried.value) {
      peer.pong = *pong;
      peer.heardMs = nowMs();
      clock_.hear(member, pong->wallTime);
      confirms = pong->term == leadTerm_;
      if (pong->term < leadTerm_ && pong->works()) pauseMs = kPingAgainMs;
    }
    if (confirms) {
      if (!std::exchange(counted, true)) notePredecessor(peer.pong.quietMs, peer.pong.heardLeader);
      peer.round = round;
      endRounds();
    }
    bool answersRounds = confirms && peer.voter;
    if (answersRounds && round < rounds_) continue;
    auto pause = env_.clock.sleep(pauseMs);
    if (answersRounds) pause = pause.exclusiveJoin(roundWanted_.next());
    co_await kj::mv(pause);
  }
}

PeerReport Pings::report(MemberId member) const {
  auto found = peers_.find(member);
  if (found == peers_.end()) return {};
  auto silentMs = nowMs() - found->second.heardMs;
  return {found->second.pong, silentMs, found->second.reachable && silentMs < kReachableMs};
}

Pong Pings::answer(const Ping& ping, uint64_t ownTerm) {
  if (ping.term == ownTerm) {
    support(ownTerm);
    if (ping.time != Time()) clock_.follow(ping.time);
    noteLogs(ping);
    lastPing_ = ping;
  }
  return {.term = ownTerm,
          .quietMs = nowMs() - earlierMs_,
          .heardLeader = earlierTerm_ != 0,
          .wallTime = env_.clock.wallTime()};
}

bool Pings::lostEntries(MemberId member, uint64_t lastIndex) const {
  auto found = logs_.find(member);
  return found != logs_.end() && lastIndex < found->second;
}

}  // namespace dfs
