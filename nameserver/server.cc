#include "nameserver/server.h"

#include "common/status/cluster.h"
#include "common/storage/clone_mark.h"
#include "common/storage/damaged_file.h"
#include "nameserver/admin/damage_status.h"
#include "nameserver/raft/offline_log.h"

namespace dfs {

NameServer::NameServer(Env& env, NameServerOptions options)
    : env_(env), options_(kj::mv(options)), doors_(kj::refcounted<Doors>(env)) {
  doors_->member = [this]() { return member(); };
  doors_->recover = [this]() -> kj::Promise<GroupAnswer> { return recover(); };
}

NameServer::~NameServer() noexcept(false) {
  doors_->member = []() { return nullptr; };
  run_ = nullptr;
}

kj::Promise<void> NameServer::start() {
  return open();
}

kj::Promise<void> NameServer::failed() {
  return failed_.addBranch();
}

Task<void> NameServer::open() {
  auto space = env_.disk.space();
  KJ_REQUIRE(space.ok(), "cannot ask for the size of the data directory's disk",
             nameOf(space.err()));
  options_.log = fitted(options_.log, space->totalBytes);
  co_await refuseIfMarked(env_.disk);
  auto marked = co_await loadDamageMark(env_.disk);
  if (marked) {
    co_await prepareRefill(*marked);
  } else {
    auto failure = co_await attempt(kj::Promise<void>(openDirectory()));
    KJ_IF_MAYBE(e, failure) co_await closeForRefill(kj::mv(*e));
  }
  run_ = kj::Promise<void>(run()).eagerlyEvaluate(
      [this](kj::Exception&& e) { failure_.fulfiller->reject(kj::mv(e)); });
}

Task<void> NameServer::openDirectory() {
  auto votes = co_await VoteFile::open(env_.disk);
  bool isThere = votes != nullptr;
  votes = nullptr;
  if (!isThere && !options_.create) co_await refuseLogWithoutVote(env_.disk);
  if (options_.create) {
    co_await createLog(env_, options_.log);  // refuses where there is one
  } else if (!isThere && !options_.join.empty()) {
    co_await listen();
    co_await joinGroup(env_, options_.join, describeSelf(), options_.log.format);
  } else {
    KJ_REQUIRE(isThere,
               "there is no cluster in this data directory; --create makes one, --join joins one "
               "(if there should be one, look whether its disk is mounted; if that is lost, `dfs "
               "load` restores a backup)");
  }
  co_await openMember(options_.create);
}

Task<void> NameServer::openMember(bool create) {
  started_ = false;
  co_await installSnapshot(env_, options_.log);
  member_ = co_await Member::open(env_, options_, create);
  if (member_->isAlone()) co_await member_->failed().exclusiveJoin(member_->whenServing());
  co_await listen();
  member_->start(describeSelf());
  started_ = true;
  memberOpened_.wake();
}

Task<void> NameServer::listen() {
  if (!listeners_.empty()) co_return;
  for (auto& address : options_.listen) {
    auto bootstrap = Bootstrap([this](const RpcCaller& caller) { return doors_->open(caller); });
    auto listener = co_await serveRpc(env_, address.c_str(), kj::mv(bootstrap));
    KJ_LOG(INFO, "listening", listener->address());
    listeners_.add(kj::mv(listener));
  }
}

MemberInfo NameServer::describeSelf() {
  auto all = options_.advertise.empty() ? addresses() : options_.advertise;
  return {0, options_.id, kj::mv(all), options_.http, false, options_.tieBreaker};
}

Task<void> NameServer::run() {
  // The pause is for a disk that damages whatever is written to it.
  for (Backoff backoff(env_, 100, 10'000);;) {
    auto failure = co_await attempt(kj::Promise<void>(serve()));
    auto& cause = KJ_ASSERT_NONNULL(failure);
    co_await closeForRefill(kj::mv(cause));
    co_await backoff.wait();
  }
}

Task<void> NameServer::closeForRefill(kj::Exception failure) {
  // Throws if that is no remedy.
  if (!isDamage(failure)) kj::throwFatalException(kj::mv(failure));
  member_ = nullptr;
  co_await prepareRefill(damageOf(failure));
}

Task<void> NameServer::prepareRefill(Damage damage) {
  auto peers = co_await findPeers(env_, options_.log, damage);
  if (!peers) KJ_FAIL_REQUIRE(kj::str(damage.text, ". ", kLoneDamageAdvice));
  KJ_LOG(ERROR, "this name server stops serving and replaces its data from the others",
         damage.text);
  co_await attempt(kj::Promise<void>(markDamage(env_.disk, damage)));  // the refill insists on it
  refill_ = kj::heap<Refill>(env_, options_.log, kj::mv(*peers), options_.join, kj::mv(damage));
  co_await listen();
}

Task<void> NameServer::serve() {
  if (refill_.get() != nullptr) {
    co_await refill_->run(describeSelf());
    co_await openMember(false);
    refill_ = nullptr;
  }
  using Snapshot = std::optional<LogPosition>;  // none: a recovery is wanted
  for (;;) {
    auto downloaded = kj::Promise<LogPosition>(member_->follower().downloadWhenNeeded())
                          .then([](LogPosition&& position) { return Snapshot(kj::mv(position)); });
    auto other = member_->failed().exclusiveJoin(recoveryWanted_.next()).then([]() { return Snapshot(); });
    auto snapshot = co_await downloaded.exclusiveJoin(kj::mv(other));
    if (!snapshot) {
      co_await becomeGroupOfOne();
    } else if (member_->replicator().has(snapshot->index, snapshot->term) ||
               snapshot->index <= member_->replicator().status().appliedIndex) {
      co_await discardSnapshot(env_);  // another leader had a longer log
      continue;
    } else {
      member_ = nullptr;
      co_await acceptSnapshot(env_);
    }
    co_await openMember(false);
  }
}

Task<GroupAnswer> NameServer::recover() {
  auto member = member_.get();
  if (member->mustRecover()) {
    member->allowLeap();
    co_await member->whileOpen<void>(member->whenServing());
    co_return GroupAnswer{Errno::OK, "the group serves again, with the metadata that it had"};
  }
  if (member->replicator().leader() != 0) {
    co_return GroupAnswer{Errno::BUSY, "the group has a leader, so there is nothing to recover"};
  }
  if (member->replicator().configuration().find(member->replicator().self()) == nullptr) {
    co_return GroupAnswer{Errno::BUSY, options_.id + " has not finished joining; recover on another member"};
  }
  recoveryWanted_.wake();
  co_await memberOpened_.next();
  co_return GroupAnswer{Errno::OK, options_.id + " is now the only name server, and serves"};
}

Task<void> NameServer::becomeGroupOfOne() {
  auto applied = member_->replicator().status().appliedIndex;
  capnp::MallocMessageBuilder message;
  auto command = message.initRoot<schema::Command>();
  command.getDo().setLeapAhead(member_->latestLeap() + 1);
  member_ = nullptr;
  KJ_LOG(WARNING, "recovering: this name server becomes a group of one, and all sessions end");
  // Until the leases are over that the old group may have given.
  co_await env_.clock.timer().afterDelay(kSessionPeriodMs * kj::MILLISECONDS);
  toWire(env_.clock.wallTime(), command.initTime());
  co_await forgetPeers(env_.disk);
  co_await forceGroupOfOne(env_, applied, options_.log, command);
}

kj::Promise<void> NameServer::stop() {
  run_ = kj::READY_NOW;
  if (member_.get() == nullptr) return kj::READY_NOW;
  return kj::Promise<void>(member_->stop()).then([this]() { listeners_.clear(); });
}

bool NameServer::ready() {
  return member() != nullptr && member_->ready();
}

std::string NameServer::statusJson() {
  if (member() != nullptr) return member_->statusJson();
  if (refill_.get() != nullptr) return toJson(refillStatus(env_.clock, options_.id, *refill_));
  return status::startingJson(options_.id);
}

std::string NameServer::metrics() {
  return member() == nullptr ? "" : member_->metrics();
}

kj::Promise<std::string> NameServer::statusInSteps() {
  if (member() == nullptr || member_->leader() == nullptr) return statusJson();
  // It may stop leading meanwhile.
  return member_->leader()->admin.statusInSteps().catch_(
      [this](kj::Exception&&) { return statusJson(); });
}

kj::Promise<std::string> NameServer::metricsInSteps() {
  if (member() == nullptr || member_->leader() == nullptr) return metrics();
  return member_->leader()->admin.metricsInSteps().catch_(
      [this](kj::Exception&&) { return metrics(); });
}

std::vector<std::string> NameServer::addresses() {
  std::vector<std::string> all;
  for (auto& listener : listeners_) all.push_back(listener->address().cStr());
  return all;
}

}  // namespace dfs
