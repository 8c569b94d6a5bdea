#include "nameserver/group/refill.h"

#include "common/async/retry.h"
#include "common/storage/damaged_file.h"
#include "common/text/sentence.h"
#include "nameserver/group/follower.h"

#include <rpc-schema/cluster.capnp.h>

namespace dfs {
namespace {

constexpr uint64_t kSourceAnswerMs = 2'000;

struct OwnLog {
  MemberId self;
  kj::Own<RaftLog> log;
};

Task<OwnLog> openOwnLog(Env& env, ReplicatorOptions options) {
  auto opened = co_await RaftReplicator::openFiles(env, options.log, RaftLog::kAnyAppliedIndex);
  OwnLog own{opened.votes->vote().server, kj::mv(opened.log)};
  co_return kj::mv(own);
}

}  // namespace

Task<std::optional<KnownPeers>> findPeers(Env& env, ReplicatorOptions options, Damage damage) {
  auto peers = co_await loadPeers(env.disk);
  if (!peers && !damage.ofLog) {
    auto tried = co_await attempt(kj::Promise<OwnLog>(openOwnLog(env, options)));
    KJ_IF_MAYBE(own, tried.value)
      peers = KnownPeers{own->self, decodeConfiguration(own->log->lastConfiguration())};
  }
  if (peers && peers->configuration.without(peers->self).members.empty()) peers.reset();
  co_return peers;
}

Refill::Refill(Env& env, ReplicatorOptions options, KnownPeers peers,
               std::vector<std::string> joinAddresses, Damage damage)
    : env_(env), options_(options), peers_(kj::mv(peers)), damage_(kj::mv(damage)) {
  for (auto& member : peers_.configuration.members) {
    if (member.id != peers_.self) candidates_.push_back(callableFromAnywhere(member.addresses));
  }
  for (auto& address : joinAddresses) candidates_.push_back({kj::mv(address)});
}

Task<void> Refill::run(MemberInfo self) {
  self_ = kj::mv(self);
  for (Backoff backoff(env_, 200, 5'000);;) {
    auto failure = co_await attempt(kj::Promise<void>(tryOnce()));
    if (failure == nullptr) break;
    auto& e = KJ_ASSERT_NONNULL(failure);
    if (isDamage(e) && damageOf(e).ofLog) damage_ = damageOf(e);
    if (std::exchange(obstacle_, sentenceOf(e)) != obstacle_)
      KJ_LOG(WARNING, "the damaged data cannot be replaced yet", obstacle_);
    co_await backoff.wait();
  }
  KJ_LOG(WARNING, "the damaged data is replaced from another name server");
}

Task<void> Refill::tryOnce() {
  co_await markDamage(env_.disk, damage_);
  co_await discardAcceptedSnapshot(env_);
  if (damage_.ofLog) {
    co_await joinAsNewMember();
  } else {
    co_await replaceDatabase();
  }
  Repair repair{env_.clock.wallTime().sec, damage_.text};
  co_await markRepaired(env_.disk, repair);
}

Task<Refill::Source> Refill::connect(std::vector<std::string> addresses) {
  auto connection = co_await dial(env_, textsOf(addresses), kSourceAnswerMs);
  auto group = connection->bootstrap().castAs<schema::NameDoor>().groupRequest().send().getGroup();
  kj::Promise<capnp::Response<schema::Group::WatchResults>> sent = group.watchRequest().send();
  auto answer = co_await withTimeout(env_, kSourceAnswerMs, kj::mv(sent));
  auto state = answer.getState();
  bool listsThis = false, listsPeer = false;
  for (auto listed : state.getMembers()) {
    auto member = fromWire(listed);
    listsThis |= member.id == peers_.self || member.name == self_.name;
    listsPeer |= member.id != peers_.self && peers_.configuration.find(member.id) != nullptr;
  }
  if (!listsThis || !listsPeer) {
    KJ_FAIL_REQUIRE(kj::str("the name server at ", connection->address(),
                            " does not count this one as a member. If it was removed, empty its "
                            "data directory and run `dfs join`"));
  }
  Source source{kj::mv(connection), state.getLeader() == state.getSelf()};
  co_return kj::mv(source);
}

Task<Refill::Source> Refill::findSource() {
  // The leader if there is one. Else any member, a different one each time: the group may need this one for its quorum.
  std::rotate(candidates_.begin(), candidates_.begin() + 1, candidates_.end());
  Source found;
  std::string why;
  for (auto& addresses : candidates_) {
    auto tried = co_await attempt(kj::Promise<Source>(connect(addresses)));
    KJ_IF_MAYBE(source, tried.value) found = kj::mv(*source);
    KJ_IF_MAYBE(failure, tried.failure) why = sentenceOf(*failure);
    if (found.leads) break;
  }
  if (found.connection.get() == nullptr)
    KJ_FAIL_REQUIRE(kj::str("no other name server can send the metadata: ", why));
  co_return kj::mv(found);
}

Task<LogPosition> Refill::download(Source& source) {
  auto got =
      co_await downloadSnapshot(env_, source.connection->bootstrap(), self_, options_.format);
  if (got.answer.err != Errno::OK)
    KJ_FAIL_REQUIRE(kj::str("another name server refuses to send the metadata: ", got.answer.text));
  KJ_REQUIRE(
      decodeConfiguration(got.position.configuration).group == peers_.configuration.group,
      "the other name servers are another group, as after `dfs group recover` or `dfs load`");
  co_return kj::mv(got.position);
}

Task<void> Refill::replaceDatabase() {
  auto source = co_await findSource();
  auto own = co_await openOwnLog(env_, options_);
  self_.id = own.self;
  auto at = co_await download(source);
  auto& log = *own.log;
  bool continues = log.has(at.index, at.term);
  bool isAhead = at.index > log.lastIndex() && at.term >= log.lastTerm();
  KJ_REQUIRE(continues || isAhead || (source.leads && at.index >= log.firstIndex()),
             "the metadata of the other name server is older than this one's log");
  own.log = nullptr;
  co_await acceptSnapshot(env_, continues ? Replace::DATABASE : Replace::DATABASE_AND_LOG);
}

Task<void> Refill::joinAsNewMember() {
  auto source = co_await findSource();
  KJ_REQUIRE(source.leads,
             "the other name servers have no leader, which this one needs to join again");
  self_.id = newMemberId(env_);
  co_await download(source);
  co_await acceptAsNewMember(env_, self_.id);
}

}  // namespace dfs
