#include "nameserver/group/follower.h"

#include "common/async/retry.h"
#include "common/cluster/leader_link.h"
#include "common/text/sentence.h"

#include <rpc-schema/cluster.capnp.h>

namespace dfs {
namespace {

constexpr uint64_t kAnnounceEveryMs = 1'000;
constexpr uint64_t kAnnounceAnswerMs = 5'000;
constexpr uint64_t kUnheardMs = 3'000;  // then it asks whether it is still a member
constexpr uint64_t kJoinSaysWhyMs = 5'000;
constexpr uint64_t kNamesakeMissedMs = 3'000;  // by then the leader has noticed that a member is gone
constexpr unsigned kMemberIdBits = 48;

bool isTemporary(Errno err) {
  return err == Errno::NOT_LEADER || err == Errno::AGAIN;
}

[[noreturn]] void refuseJoining(const std::string& why) {
  KJ_FAIL_REQUIRE(kj::str("cannot join the group: ", why));
}

}  // namespace

MemberId newMemberId(Env& env) {
  return 2 + env.random.below(uint64_t(1) << kMemberIdBits);
}

Task<void> joinGroup(Env& env, std::vector<std::string> addresses, MemberInfo self,
                     uint32_t format) {
  self.id = newMemberId(env);
  LeaderLink leader(env, kj::mv(addresses));
  std::optional<uint64_t> nameTakenMs;  // since then
  for (Backoff backoff(env, 100, 2'000);;) {
    auto found = co_await attempt(withTimeout(env, kJoinSaysWhyMs, leader.connected()));
    if (found.value == nullptr) {
      KJ_LOG(WARNING, "waiting for a leader in order to join", leader.lastError());
      continue;
    }
    auto& source = KJ_ASSERT_NONNULL(found.value);
    auto tried =
        co_await attempt(kj::Promise<Download>(downloadSnapshot(env, source, self, format)));
    KJ_IF_MAYBE(download, tried.value) {
      if (download->answer.err == Errno::OK) break;
      bool retries = isTemporary(download->answer.err);
      if (download->answer.err == Errno::EXIST) {
        // It may be taken by the process that this one replaces.
        nameTakenMs = nameTakenMs.value_or(env.clock.bootMs());
        retries = env.clock.bootMs() < *nameTakenMs + kNamesakeMissedMs;
      }
      if (!retries) refuseJoining(download->answer.text);
    }
    KJ_IF_MAYBE(failure, tried.failure) {
      co_await discardSnapshot(env);
      if (!mayRetry(*failure)) refuseJoining(sentenceOf(*failure));
      leader.disconnect();
    }
    co_await backoff.wait();
  }
  co_await acceptAsNewMember(env, self.id);
}

Follower::Follower(Env& env, RaftReplicator& replicator, RpcTransport& transport,
                   const MemberInfo& self, std::vector<std::string> joinAddresses, uint32_t format)
    : env_(env),
      replicator_(replicator),
      transport_(transport),
      self_(self),
      joinAddresses_(kj::mv(joinAddresses)),
      format_(format),
      announcing_(announceForever()) {}

std::vector<std::string> Follower::otherAddresses() const {
  auto all = joinAddresses_;
  for (auto& member : replicator_.configuration().members) {
    auto addresses = transport_.addressesOf(member.id);
    if (member.id != self_.id) all.insert(all.end(), addresses.begin(), addresses.end());
  }
  return all;
}

bool Follower::isListed() const {
  auto listed = replicator_.configuration().find(self_.id);
  if (listed == nullptr) return false;
  auto actual = self_;
  actual.voter = listed->voter;
  return actual == *listed;
}

Task<GroupAnswer> Follower::announce() {
  LeaderLink leader(env_, otherAddresses());
  KJ_DEFER(if (isRevocation(leader.lastError())) refusal_ = leader.lastError());
  auto revoked = kj::Promise<std::string>(leader.refused())
                     .then([this](std::string why) {
                       if (isRevocation(why)) refusal_ = kj::mv(why);
                     })
                     .eagerlyEvaluate(nullptr);
  auto door = co_await leader.connected();
  auto request = door.castAs<schema::NameDoor>().groupRequest().send().getGroup().joinRequest();
  toWire(self_, request.initMember());
  // The leader sends a member nothing of its own removal. So one that is not listed has yet to be added. An addition that is not
  // committed does not count: the next leader may lack it.
  request.setIsNew(replicator_.appliedConfiguration().find(self_.id) == nullptr);
  request.setFormat(format_);
  request.setGroup(replicator_.configuration().group);
  auto answer = co_await request.send();
  co_return GroupAnswer{answer.getErr(), answer.getText()};
}

Task<void> Follower::announceForever() {
  for (;;) {
    if (replicator_.leading() || (isListed() && replicator_.leaderlessMs() < kUnheardMs)) {
      refusal_.clear();
    } else {
      auto tried = co_await attempt(withTimeout<GroupAnswer>(env_, kAnnounceAnswerMs, announce()));
      KJ_IF_MAYBE(answer, tried.value) {
        auto why = answer->err == Errno::OK || isTemporary(answer->err) ? "" : answer->text;
        if (!why.empty() && why != refusal_) KJ_LOG(ERROR, "this name server is not a member", why);
        refusal_ = why;
      }
    }
    co_await env_.clock.sleep(kAnnounceEveryMs);
  }
}

Task<Download> Follower::download() {
  // From the leader, whether or not it serves yet.
  auto addresses = textsOf(transport_.addressesOf(replicator_.leader()));
  auto connection = co_await dial(env_, addresses, kAnnounceAnswerMs);
  co_return co_await downloadSnapshot(env_, connection->bootstrap(), self_, format_);
}

Task<LogPosition> Follower::downloadWhenNeeded() {
  for (Backoff backoff(env_, 200, 5'000);;) {
    co_await replicator_.snapshotNeeded();
    KJ_LOG(INFO, "this name server is behind the leader's log and downloads a snapshot");
    auto tried = co_await attempt(kj::Promise<Download>(download()));
    KJ_IF_MAYBE(download, tried.value) {
      auto group = decodeConfiguration(download->position.configuration).group;
      if (group == replicator_.configuration().group) co_return kj::mv(download->position);
    }
    KJ_IF_MAYBE(failure, tried.failure)
      KJ_LOG(WARNING, "the download failed", sentenceOf(*failure));
    co_await discardSnapshot(env_);
    co_await backoff.wait();
  }
}

}  // namespace dfs
