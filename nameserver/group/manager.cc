#include "nameserver/group/manager.h"

#include "common/async/retry.h"

namespace dfs {
namespace {

constexpr uint64_t kMaintainMs = 200;
// Until it gives up again because of its links: the whole network may be that slow.
constexpr uint64_t kStaysMsMin = 10'000, kStaysMsMax = 600'000;
constexpr uint64_t kReservationMs = 60'000;
constexpr uint64_t kMembersHeardMs = 1'000;  // after an election, until roles are judged

GroupAnswer notLeader() {
  return {Errno::NOT_LEADER, "this name server does not lead"};
}

std::string rolesText(const Configuration& configuration) {
  std::string text;
  for (auto& member : configuration.members) {
    text += (text.empty() ? "" : ", ") + member.name + (member.voter ? " (voter)" : " (standby)");
  }
  return text;
}

}  // namespace

GroupManager::GroupManager(Env& env, RaftReplicator& replicator, std::function<GroupFacts()> facts,
                           std::function<kj::Promise<void>()> prepareHandover,
                           std::function<void()> fallSilent)
    : env_(env),
      replicator_(replicator),
      facts_(kj::mv(facts)),
      prepareHandover_(kj::mv(prepareHandover)),
      fallSilent_(kj::mv(fallSilent)),
      maintaining_(maintainForever()) {}

Task<GroupAnswer> GroupManager::inTurn(Step step) {
  auto turn = co_await turn_.alone();
  auto confirmed = co_await attempt(replicator_.confirm());
  if (confirmed != nullptr) co_return notLeader();
  auto tried = co_await attempt(kj::Promise<GroupAnswer>(step()));
  KJ_IF_MAYBE(answer, tried.value) co_return kj::mv(*answer);
  auto& failure = KJ_ASSERT_NONNULL(tried.failure);
  if (!mayRetry(failure)) kj::throwFatalException(kj::mv(failure));
  if (!replicator_.leading()) co_return notLeader();
  co_return GroupAnswer{Errno::AGAIN, "another change of the group is under way"};
}

Task<GroupAnswer> GroupManager::join(Applicant applicant, bool isNew) {
  return inTurn(
      [this, applicant = kj::mv(applicant), isNew]() { return joinNow(applicant, isNew); });
}

Task<GroupAnswer> GroupManager::admit(Applicant applicant) {
  // A member waits for nothing: the quorum may need it before anything can be committed or confirmed.
  bool isMember = replicator_.configuration().find(applicant.member.id) != nullptr;
  // Nor need this one lead: what it has applied is committed.
  if (isMember && replicator_.configuration().group != 0) co_return GroupAnswer();
  auto admitted = inTurn([this, applicant = kj::mv(applicant)]() { return admitNow(applicant); });
  co_return co_await kj::mv(admitted);
}

Task<GroupAnswer> GroupManager::remove(MemberId member, bool planOnly) {
  return inTurn([this, member, planOnly]() { return removeNow(member, planOnly); });
}

Task<GroupAnswer> GroupManager::lead(MemberId member) {
  return inTurn([this, member]() { return leadNow(member); });
}

Task<GroupAnswer> GroupManager::finalize(bool planOnly) {
  return inTurn([this, planOnly]() { return finalizeNow(planOnly); });
}

GroupAnswer GroupManager::reserve(const std::string& name, uint32_t membersMax) {
  if (!replicator_.leading()) return notLeader();
  auto nowMs = env_.clock.bootMs();
  std::erase_if(reservedUntilMs_, [nowMs](auto& one) { return one.second <= nowMs; });
  reservedUntilMs_.erase(name);
  auto& members = replicator_.configuration().members;
  for (auto& member : members) reservedUntilMs_.erase(member.name);
  if (members.size() + reservedUntilMs_.size() >= kj::min(membersMax, kGroupMembersMax))
    return {Errno::REFUSED, "enough name servers are joining"};
  reservedUntilMs_[name] = nowMs + kReservationMs;
  return {};
}

Task<void> GroupManager::change(Configuration next) {
  co_await replicator_.reconfigure(next);
  for (auto& member : next.members) reservedUntilMs_.erase(member.name);
  KJ_LOG(INFO, "the group has changed", rolesText(next));
}

Task<void> GroupManager::raiseFormat(uint32_t format) {
  auto command = newCommand(replicator_.clock().wallTime());
  command->getRoot<schema::Command>().getDo().setRaiseFormat(format);
  auto outcome = co_await replicator_.propose(kj::mv(command));
  auto err = outcome->getRoot<schema::Outcome>().getErr();
  KJ_REQUIRE(err == Errno::OK, "the metadata format cannot be raised", nameOf(err));
  KJ_LOG(INFO, "the metadata has a new format, which older name servers refuse", format);
}

Task<GroupAnswer> GroupManager::admitNow(Applicant applicant) {
  auto facts = facts_();
  auto answer = mayJoin(facts, applicant);
  if (answer.err != Errno::OK) co_return answer;
  if (facts.format < kServedFormatMin)
    co_return GroupAnswer{Errno::AGAIN, "the leader is raising the format of the metadata"};
  if (facts.configuration.group == 0) {
    facts.configuration.group = env_.random.next() | 1;
    co_await change(facts.configuration);
  }
  co_return answer;
}

Task<GroupAnswer> GroupManager::joinNow(Applicant applicant, bool isNew) {
  auto facts = facts_();
  auto& member = applicant.member;
  auto known = facts.configuration.find(member.id);
  if (known == nullptr && (!isNew || facts.configuration.group == 0)) {
    co_return GroupAnswer{Errno::NO_ENT, "it was removed from the group"};
  }
  member.voter = known != nullptr && known->voter;
  if (known != nullptr && *known == member) co_return GroupAnswer();
  auto answer = mayJoin(facts, applicant);
  if (answer.err == Errno::OK) co_await change(facts.configuration.with(member));
  co_return answer;
}

Task<GroupAnswer> GroupManager::removeNow(MemberId id, bool planOnly) {
  auto facts = facts_();
  auto answer = mayRemove(facts, id);
  if (answer.err != Errno::OK || planOnly) co_return answer;
  if (id != facts.self) {
    co_await change(facts.configuration.without(id));
    co_return answer;
  }
  auto successor = replicator_.successor();
  for (auto& member : facts.configuration.members) {
    if (successor == 0 && member.id != id && facts.of(member).fit()) successor = member.id;
  }
  answer = co_await leadNow(successor);
  co_return answer.err == Errno::OK ? notLeader() : answer;
}

Task<GroupAnswer> GroupManager::leadNow(MemberId id) {
  auto facts = facts_();
  auto found = facts.configuration.find(id);
  if (found == nullptr) {
    co_return GroupAnswer{Errno::NO_ENT, "there is no such member; `dfs group ls` lists them"};
  }
  auto member = *found;
  if (id == facts.self) co_return GroupAnswer{Errno::OK, member.name + " leads"};
  if (!facts.of(member).fit()) {
    co_return GroupAnswer{Errno::BUSY,
                          member.name + " is unreachable, behind or has trouble with its disk"};
  }
  if (!std::exchange(member.voter, true)) co_await change(facts.configuration.with(member));
  co_await prepareHandover_();
  if (!replicator_.leading()) co_return notLeader();
  bool done = co_await replicator_.transferTo(id);
  if (!done) co_return GroupAnswer{Errno::AGAIN, member.name + " did not take over in time"};
  co_return GroupAnswer{Errno::OK, member.name + " leads"};
}

Task<GroupAnswer> GroupManager::finalizeNow(bool planOnly) {
  auto facts = facts_();
  for (auto& member : facts.configuration.members) {
    if (facts.of(member).reachable) continue;
    co_return GroupAnswer{Errno::BUSY, member.name +
                                           " is unreachable, so its version is not known; "
                                           "start it, or remove it with `dfs group remove`"};
  }
  auto format = upgradeFormat(facts);
  auto number = std::to_string(format);
  if (format == facts.format) {
    co_return GroupAnswer{Errno::OK,
                          "the metadata has format " + number + "; there is nothing to raise"};
  }
  auto text = std::string("the metadata ") + (planOnly ? "gets" : "now has") + " format " + number +
              ", which older name servers refuse";
  if (!planOnly) co_await raiseFormat(format);
  co_return GroupAnswer{Errno::OK, text};
}

Task<void> GroupManager::handOver() {
  for (int tries = 0; tries < 2 && replicator_.leading(); ++tries) {
    auto successor = replicator_.successor();
    if (successor == 0) co_return;
    KJ_LOG(INFO, "handing leadership over", replicator_.configuration().find(successor)->name);
    co_await replicator_.transferTo(successor);
  }
}

Task<GroupAnswer> GroupManager::maintain() {
  auto facts = facts_();
  auto next = nextConfiguration(facts).value_or(facts.configuration);
  // Or this member's own name or address has changed.
  if (next != replicator_.configuration()) co_await change(next);
  co_return GroupAnswer();
}

Task<void> GroupManager::maintainForever() {
  for (uint64_t ledMs = 0, staysUntilMs = 0, staysMs = kStaysMsMin;;) {
    co_await env_.clock.sleep(kMaintainMs);
    ledMs = replicator_.leading() ? ledMs + kMaintainMs : 0;
    if (ledMs == 0 || replicator_.configuration().group == 0) continue;
    // Not in turn: a change of the group waits for this very disk.
    auto facts = facts_();
    auto& self = *facts.configuration.find(facts.self);
    auto successor = facts.configuration.find(replicator_.successor());
    if (successor != nullptr &&
        (facts.of(self).pong.diskTrouble || (self.tieBreaker && !successor->tieBreaker))) {
      co_await handOver();
    } else if (facts.linksAreImpaired && env_.clock.bootMs() >= staysUntilMs) {
      KJ_LOG(WARNING, "the other name servers hardly reach this one; it gives up leadership");
      if (successor != nullptr) co_await replicator_.transferTo(successor->id);
      if (replicator_.leading()) fallSilent_();
      if (env_.clock.bootMs() > staysUntilMs + staysMs) staysMs = kStaysMsMin;
      staysUntilMs =
          env_.clock.bootMs() + std::exchange(staysMs, kj::min(2 * staysMs, kStaysMsMax));
    } else if (ledMs >= kMembersHeardMs && turn_.idle()) {
      maintenance_ = inTurn([this]() { return maintain(); });
    }
  }
}

}  // namespace dfs
