#include "nameserver/door.h"

#include "common/async/waiting.h"
#include "nameserver/cluster/registry_service.h"
#include "nameserver/security_servers.h"

namespace dfs {
namespace {

constexpr uint64_t kElectionAwaitedMs = 3'000;
constexpr uint64_t kLookAgainMs = 50;

Member& memberOf(Doors& doors) {
  auto member = doors.member();
  if (member == nullptr) {
    kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED,
                                         "this name server is loading a snapshot, recovering or "
                                         "replacing damaged data; ask again in a moment"));
  }
  return *member;
}

struct OpenWatches final : public kj::Refcounted {
  // Of one connection. Cap'n Proto lets a call go on when its caller has gone.
  kj::Canceler calls;
};

class GroupServer final : public schema::Group::Server {
 public:
  GroupServer(Doors& doors, RpcCaller caller, kj::Own<OpenWatches> watches)
      : doors_(kj::addRef(doors)), caller_(kj::mv(caller)), watches_(kj::mv(watches)) {}

  DispatchCallResult dispatchCall(
      uint64_t interfaceId, uint16_t methodId,
      capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer> context) override {
    constexpr uint16_t kWatchMethod = 0;
    auto leader = methodId == kWatchMethod ? nullptr : member().leader();
    if (leader != nullptr && leader->machines.awaitsRevocations(caller_)) {
      kj::throwFatalException(KJ_EXCEPTION(
          DISCONNECTED, "the metadata was restored, and waits for the stores; try again"));
    }
    return schema::Group::Server::dispatchCall(interfaceId, methodId, context);
  }

 protected:
  kj::Promise<void> watch(WatchContext context) override {
    return watches_->calls.wrap(member().whileOpen<void>(answerWatch(member(), context)));
  }
  kj::Promise<void> join(JoinContext context) override {
    auto params = context.getParams();
    if (params.getGroup() != member().replicator().configuration().group) {
      return tell(context, GroupAnswer{Errno::NO_ENT,
                                       "the name servers that lead are another group, "
                                       "as after `dfs group recover` or `dfs load`"});
    }
    auto applicant = applicantOf(params);
    auto reachedAt = member().transport().addressesOf(applicant.member.id);
    if (member().transport().heardLately(applicant.member.id) &&
        reachedAt != callableFromAnywhere(applicant.member.addresses)) {
      return tell(context, GroupAnswer{Errno::AGAIN, "that member runs at another address"});
    }
    return tell(context, member().manager().join(kj::mv(applicant), params.getIsNew()));
  }
  kj::Promise<void> introduce(IntroduceContext context) override {
    constexpr size_t kAddressesMax = 64;
    kj::Vector<kj::Promise<void>> tries;
    for (auto address : context.getParams().getAddresses()) {
      if (tries.size() == kAddressesMax) break;
      tries.add(attempt(kj::Promise<void>(member().transport().introduce(address))).ignoreResult());
    }
    return member().whileOpen(kj::joinPromises(tries.releaseAsArray()));
  }
  kj::Promise<void> reserve(ReserveContext context) override {
    auto params = context.getParams();
    return tell(context, member().manager().reserve(params.getName(), params.getMembersMax()));
  }
  kj::Promise<void> remove(RemoveContext context) override {
    auto params = context.getParams();
    return tell(context, member().manager().remove(params.getMember(), params.getPlanOnly()));
  }
  kj::Promise<void> lead(LeadContext context) override {
    return tell(context, member().manager().lead(context.getParams().getMember()));
  }
  kj::Promise<void> finalize(FinalizeContext context) override {
    return tell(context, member().manager().finalize(context.getParams().getPlanOnly()));
  }
  kj::Promise<void> recover(RecoverContext context) override {
    member();  // throws if there is none
    return doors_->recover().then(
        [context](const GroupAnswer& answer) mutable { fill(context, answer); });
  }
  kj::Promise<void> snapshot(SnapshotContext context) override {
    auto applicant = applicantOf(context.getParams());
    auto id = applicant.member.id;
    return tell(context, member().manager().admit(kj::mv(applicant)))
        .then([this, context, id]() mutable {
          auto results = context.getResults();
          if (results.getErr() == Errno::OK) results.setSnapshot(member().snapshots().open(id));
        });
  }

 private:
  Member& member() { return memberOf(*doors_); }

  template <typename Params> Applicant applicantOf(Params params) {
    Applicant applicant{fromWire(params.getMember()), params.getFormat(), caller_.origin};
    auto view = member().queries().view();
    for (auto& [id, store] : view.nodes) {
      bool isLocal =
          caller_.origin == Origin::ELSEWHERE && store.online && onlyItCalls(store.addresses);
      if (isLocal) applicant.localStore = store.name;
    }
    return applicant;
  }
  template <typename Context> static void fill(Context context, const GroupAnswer& answer) {
    context.getResults().setErr(answer.err);
    context.getResults().setText(answer.text);
  }
  template <typename Context>
  kj::Promise<void> tell(Context context, kj::Promise<GroupAnswer> work) {
    return member().whileOpen(kj::mv(work)).then([context](const GroupAnswer& answer) mutable {
      fill(context, answer);
    });
  }

  static Task<void> answerWatch(Member& member, WatchContext context) {
    auto known = context.getParams().getKnown();
    for (;;) {
      capnp::MallocMessageBuilder message;
      auto state = message.initRoot<schema::GroupState>();
      member.state(state);
      if (state.getStamp() != known) {
        context.getResults().setState(state);
        co_return;
      }
      co_await member.changed();
    }
  }

  kj::Own<Doors> doors_;
  const RpcCaller caller_;
  kj::Own<OpenWatches> watches_;
};

// --- on a member that does not serve: programs try another address when they hear NOT_LEADER ---

class LeaderlessNames final : public schema::NameServer::Server {
 public:
  explicit LeaderlessNames(std::string hint) : hint_(kj::mv(hint)) {}

 protected:
  kj::Promise<void> attach(AttachContext context) override {
    context.getResults().setErr(Errno::NOT_LEADER);
    context.getResults().setLeader(hint_);
    return kj::READY_NOW;
  }
  kj::Promise<void> died(DiedContext context) override {
    context.getResults().setErr(Errno::NOT_LEADER);
    return kj::READY_NOW;
  }

 private:
  const std::string hint_;
};

class LeaderlessAdmin final : public schema::Admin::Server {
 public:
  explicit LeaderlessAdmin(Doors& doors) : doors_(kj::addRef(doors)) {}

  DispatchCallResult dispatchCall(
      uint64_t interfaceId, uint16_t methodId,
      capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer> context) override {
    constexpr uint16_t kStatusMethod = 0;
    if (methodId != kStatusMethod) {
      kj::throwFatalException(
          KJ_EXCEPTION(DISCONNECTED, "this name server does not lead; `dfs status` says who does"));
    }
    return schema::Admin::Server::dispatchCall(interfaceId, methodId, context);
  }

 protected:
  kj::Promise<void> status(StatusContext context) override {
    context.getResults().setJson(memberOf(*doors_).statusJson());
    return kj::READY_NOW;
  }

 private:
  kj::Own<Doors> doors_;
};

class LeaderlessDoor final : public schema::NameDoor::Server {
 public:
  explicit LeaderlessDoor(Doors& doors) : doors_(kj::addRef(doors)) {}

 protected:
  kj::Promise<void> nameServer(NameServerContext context) override {
    auto& replicator = memberOf(*doors_).replicator();
    auto others = replicator.configuration().without(replicator.self()).members;
    std::string hint;
    if (!others.empty()) {
      hint = callableFromAnywhere(others[doors_->env.random.below(others.size())].addresses).at(0);
    }
    context.getResults().setNameServer(kj::heap<LeaderlessNames>(kj::mv(hint)));
    return kj::READY_NOW;
  }
  kj::Promise<void> registry(RegistryContext context) override {
    context.getResults().setRegistry(newLeaderlessRegistry());
    return kj::READY_NOW;
  }
  kj::Promise<void> admin(AdminContext context) override {
    context.getResults().setAdmin(kj::heap<LeaderlessAdmin>(*doors_));
    return kj::READY_NOW;
  }

 private:
  kj::Own<Doors> doors_;
};

class Door final : public schema::NameDoor::Server {
 public:
  Door(Doors& doors, RpcCaller caller)
      : doors_(kj::addRef(doors)), connection_(++doors.connections), caller_(kj::mv(caller)) {}
  ~Door() noexcept(false) {
    watches_->calls.cancel(KJ_EXCEPTION(DISCONNECTED, "the caller has gone"));
    auto member = doors_->member();
    if (member == nullptr || member->leader() == nullptr) return;
    member->leader()->sessions.connectionGone(connection_);
  }

 protected:
  kj::Promise<void> nameServer(NameServerContext context) override {
    auto leader = memberOf(*doors_).leader();
    context.getResults().setNameServer(
        leader != nullptr ? leader->sessions.nameServer(connection_, identity())
                          : elsewhere().nameServerRequest().send().getNameServer());
    return kj::READY_NOW;
  }
  kj::Promise<void> registry(RegistryContext context) override {
    auto leader = memberOf(*doors_).leader();
    auto registry = leader != nullptr ? leader->cluster->registry(caller_.origin)
                                      : elsewhere().registryRequest().send().getRegistry();
    if (leader != nullptr && identity().machine) {
      registry = newAuthenticatedRegistry(*doors_, caller_, kj::mv(registry));
    }
    context.getResults().setRegistry(kj::mv(registry));
    return kj::READY_NOW;
  }
  kj::Promise<void> admin(AdminContext context) override {
    auto leader = memberOf(*doors_).leader();
    context.getResults().setAdmin(leader != nullptr ? leader->admin.client(caller_)
                                                    : elsewhere().adminRequest().send().getAdmin());
    return whenMayAdminister(*doors_, caller_);
  }
  kj::Promise<void> raft(RaftContext context) override {
    context.getResults().setRaft(memberOf(*doors_).transport().newServer(caller_.machine));
    return kj::READY_NOW;
  }
  kj::Promise<void> group(GroupContext context) override {
    context.getResults().setGroup(kj::heap<GroupServer>(*doors_, caller_, kj::addRef(*watches_)));
    return kj::READY_NOW;
  }
  kj::Promise<void> obsoleteRelayed(ObsoleteRelayedContext) override {
    // A member of release 0.12.0 relays the callers that reach it just after it has stopped leading.
    // They try again after DISCONNECTED, but would give up after UNIMPLEMENTED.
    return KJ_EXCEPTION(DISCONNECTED, "another name server leads; try again");
  }
  kj::Promise<void> security(SecurityContext context) override {
    context.getResults().setSecurity(newSecurityServer(*doors_, caller_));
    return kj::READY_NOW;
  }

 private:
  using DoorClient = schema::NameDoor::Client;

  SecurityMode mode() { return memberOf(*doors_).queries().access().record().mode; }
  RpcCaller identity() {
    // The format of an open cluster has no place for machines.
    auto caller = caller_;
    if (mode() == SecurityMode::OPEN) caller.machine = {};
    return caller;
  }

  DoorClient elsewhere() {
    auto& member = memberOf(*doors_);
    if (member.isAlone() && !member.mustRecover()) {
      kj::throwFatalException(
          KJ_EXCEPTION(DISCONNECTED,
                       "this name server does not lead yet; after a restore that takes some 10 s"));
    }
    return member.whileOpen<DoorClient>(awaitOwnTerm(member, thisCap()));
  }

  Task<DoorClient> awaitOwnTerm(Member& member, DoorClient self) {
    // `self` keeps this door alive.
    auto& replicator = member.replicator();
    auto& clock = doors_->env.clock;
    auto waitMs = kElectionAwaitedMs - kj::min(kElectionAwaitedMs, replicator.leaderlessMs());
    for (auto untilMs = clock.bootMs() + waitMs;
         clock.bootMs() < untilMs && !member.mustRecover();) {
      if (member.leader() != nullptr) co_return kj::mv(self);
      if (!replicator.leading()) break;
      co_await member.changed().exclusiveJoin(clock.sleep(kLookAgainMs));
    }
    co_return kj::heap<LeaderlessDoor>(*doors_);
  }

  kj::Own<Doors> doors_;
  const uint64_t connection_;
  const RpcCaller caller_;
  kj::Own<OpenWatches> watches_ = kj::refcounted<OpenWatches>();
};

}  // namespace

schema::NameDoor::Client Doors::open(RpcCaller caller) {
  return kj::heap<Door>(*this, kj::mv(caller));
}

}  // namespace dfs
