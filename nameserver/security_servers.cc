#include "nameserver/security_servers.h"

#include "common/net/trust.h"
#include "common/net/typeless_request.h"

namespace dfs {
namespace {

constexpr uint64_t kRevocationsPollMs = 100;

Leader* leaderOf(Doors& doors) {
  auto* member = doors.member();
  return member == nullptr ? nullptr : member->leader();
}

Task<void> awaitRevocations(kj::Own<Doors> doors, RpcCaller caller) {
  while (leaderOf(*doors) != nullptr && leaderOf(*doors)->machines.awaitsRevocations(caller)) {
    co_await doors->env.clock.sleep(kRevocationsPollMs);
  }
  if (leaderOf(*doors) == nullptr ||
      doors->env.network.trust()->revoked().contains(caller.machine)) {
    kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "connect again"));
  }
}

class SecurityServer final : public schema::Security::Server {
 public:
  SecurityServer(Doors& doors, RpcCaller caller)
      : doors_(kj::addRef(doors)), caller_(kj::mv(caller)) {}

 protected:
  kj::Promise<void> enroll(EnrollContext context) override {
    auto params = context.getParams();
    auto command = [=, this](Machines& machines) {
      return machines.enroll(caller_, asString(params.getSecret()), asString(params.getPublicKey()),
                             params.getName());
    };
    return answer(context, kj::mv(command), [this](auto results, const SecurityReply& reply) {
      auto list = results.initCertificates(static_cast<uint32_t>(reply.certificates.size()));
      for (uint32_t i = 0; i < list.size(); ++i) list.set(i, asBytes(reply.certificates[i]));
      results.setRole(reply.machine.role);
      toWire(reply.machine.restrictions, results.initRestrictions());
      auto addresses =
          reply.err == Errno::NOT_LEADER ? leaderAddresses() : std::vector<std::string>();
      auto leader = results.initLeader(static_cast<uint32_t>(addresses.size()));
      for (uint32_t i = 0; i < leader.size(); ++i) leader.set(i, addresses[i]);
    });
  }
  kj::Promise<void> leave(LeaveContext context) override {
    return answer(
        context, [this](Machines& m) { return m.leave(caller_); }, noValue);
  }
  kj::Promise<void> rename(RenameContext context) override {
    std::string name = context.getParams().getName();
    return answer(
        context, [this, name](Machines& m) { return m.rename(caller_, name); }, noValue);
  }
  kj::Promise<void> invite(InviteContext context) override {
    auto p = context.getParams();
    InviteRequest request{p.getRole(), fromWire(p.getRestrictions()), p.getCount(), p.getSeconds()};
    return answer(
        context, [=, this](Machines& m) { return m.invite(caller_, request); },
        [](auto results, auto& reply) { results.setInvitation(reply.value); });
  }
  kj::Promise<void> revoke(RevokeContext context) override {
    auto p = context.getParams();
    RevokeRequest request{p.getMachine(), p.getPlanOnly(), p.getForce(), p.getKeepKey()};
    return answer(
        context, [=, this](Machines& m) { return m.revoke(caller_, request); }, phraseValue);
  }
  kj::Promise<void> status(StatusContext context) override {
    return answer(
        context, [](Machines& m) { return m.status(); },
        [](auto results, auto& reply) { results.setJson(reply.value); });
  }
  kj::Promise<void> prepare(PrepareContext context) override {
    return answer(
        context, [this](Machines& m) { return m.prepare(caller_); }, noValue);
  }
  kj::Promise<void> close(CloseContext context) override {
    bool force = context.getParams().getForce();
    return answer(
        context, [=, this](Machines& m) { return m.close(caller_, force); }, phraseValue);
  }
  kj::Promise<void> rotate(RotateContext context) override {
    return answer(
        context, [this](Machines& m) { return m.rotate(caller_); }, phraseValue);
  }
  kj::Promise<void> phrase(PhraseContext context) override {
    return answer(
        context, [this](Machines& m) { return m.phrase(caller_); }, phraseValue);
  }
  kj::Promise<void> token(TokenContext context) override {
    bool renew = context.getParams().getRenew();
    return answer(
        context, [=, this](Machines& m) { return m.token(caller_, renew); },
        [](auto results, auto& reply) { results.setToken(reply.value); });
  }

 private:
  static constexpr auto noValue = [](auto, const SecurityReply&) {};
  static constexpr auto phraseValue = [](auto results, const SecurityReply& reply) {
    results.setPhrase(reply.value);
  };

  template <typename Context, typename Fill>
  kj::Promise<void> answer(Context context, Machines::Command command, Fill fillValue) {
    return run(kj::mv(command)).then([context, fillValue](const SecurityReply& reply) mutable {
      auto results = context.getResults();
      results.setErr(reply.err);
      results.setText(reply.text);
      fillValue(results, reply);
    });
  }

  kj::Promise<SecurityReply> run(Machines::Command command) {
    auto* leader = leaderOf(*doors_);
    if (leader == nullptr)
      return SecurityReply{Errno::NOT_LEADER, "this name server does not lead"};
    if (leader->machines.awaitsRevocations(caller_)) {
      return SecurityReply{Errno::AGAIN, "the metadata was restored, and waits for the stores"};
    }
    return leader->machines.run(caller_, kj::mv(command));
  }

  std::vector<std::string> leaderAddresses() {
    auto* member = doors_->member();
    if (member == nullptr) return {};
    auto* leader = member->replicator().configuration().find(member->replicator().leader());
    if (leader == nullptr) return {};
    auto addresses = leader->addresses;
    std::erase_if(addresses, [](auto& address) { return address.starts_with("unix:"); });
    return callableFromAnywhere(addresses);
  }

  kj::Own<Doors> doors_;
  const RpcCaller caller_;
};

class AuthenticatedRegistry final : public schema::Registry::Server {
 public:
  AuthenticatedRegistry(Doors& doors, RpcCaller caller, schema::Registry::Client registry)
      : doors_(kj::addRef(doors)), caller_(kj::mv(caller)), registry_(kj::mv(registry)) {}

 protected:
  kj::Promise<void> register_(RegisterContext context) override {
    return mergeRevoked(context.getParams().getRevoked()).then([this, context]() mutable {
      auto request = forwarded(kRegisterMethod, context);
      toWire(caller_.machine, request.getNode().initMachine());
      return context.tailCall(kj::mv(request));
    });
  }
  kj::Promise<void> view(ViewContext context) override {
    return context.tailCall(forwarded(kViewMethod, context));
  }
  kj::Promise<void> newStore(NewStoreContext context) override {
    return context.tailCall(forwarded(kNewStoreMethod, context));
  }
  kj::Promise<void> blockFates(BlockFatesContext context) override {
    return context.tailCall(forwarded(kBlockFatesMethod, context));
  }
  kj::Promise<void> blockRights(BlockRightsContext context) override {
    if (auto* leader = leaderOf(*doors_)) return leader->sessions.blockRights(context);
    context.getResults().setErr(Errno::NOT_LEADER);
    return kj::READY_NOW;
  }

 private:
  static constexpr uint16_t kRegisterMethod = 0, kViewMethod = 1, kNewStoreMethod = 2;
  static constexpr uint16_t kBlockFatesMethod = 4;

  template <typename Params, typename Results>
  capnp::Request<Params, Results> forwarded(uint16_t method,
                                            capnp::CallContext<Params, Results> context) {
    auto request = typelessRequest(registry_, capnp::typeId<schema::Registry>(), method);
    request.template setAs<Params>(context.getParams());
    auto params = request.template getAs<Params>();
    return {params, capnp::RequestHook::from(kj::mv(request))};
  }

  kj::Promise<void> mergeRevoked(capnp::List<schema::Uuid>::Reader reported) {
    auto* leader = leaderOf(*doors_);
    std::vector<MachineId> news;
    for (auto one : reported) {
      if (!doors_->env.network.trust()->revoked().contains(fromWire(one)))
        news.push_back(fromWire(one));
    }
    if (leader == nullptr || news.empty()) return kj::READY_NOW;
    return leader->machines
        .run({}, [this, news](Machines& m) { return m.mergeRevoked(caller_, news); })
        .ignoreResult();
  }

  kj::Own<Doors> doors_;
  const RpcCaller caller_;
  schema::Registry::Client registry_;
};

}  // namespace

schema::Security::Client newSecurityServer(Doors& doors, const RpcCaller& caller) {
  return kj::heap<SecurityServer>(doors, caller);
}

schema::Registry::Client newAuthenticatedRegistry(Doors& doors, const RpcCaller& caller,
                                                  schema::Registry::Client registry) {
  return kj::heap<AuthenticatedRegistry>(doors, caller, kj::mv(registry));
}

kj::Promise<void> whenMayAdminister(Doors& doors, const RpcCaller& caller) {
  auto* leader = leaderOf(doors);
  if (leader == nullptr || !leader->machines.awaitsRevocations(caller)) return kj::READY_NOW;
  return doors.member()->whileOpen<void>(awaitRevocations(kj::addRef(doors), caller));
}

}  // namespace dfs
