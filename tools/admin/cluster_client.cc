#include "tools/admin/cluster_client.h"

#include "common/async/retry.h"
#include "common/cluster/stripe_query.h"
#include "common/host/group_memory.h"
#include "common/host/mount_note.h"
#include "common/host/real_env.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/sentence.h"

#include <kj/debug.h>

#include <algorithm>
#include <map>

namespace dfs {
namespace {

constexpr uint64_t kConnectMs = 8'000;
constexpr uint64_t kMarginMs = 1'000;
constexpr uint64_t kElectionWaitMs = 5'000;  // before a command goes on without a leader
constexpr uint64_t kGlanceElectionWaitMs = 1'500;
constexpr uint64_t kRefusalMs = 500;
constexpr int kFailoverTries = 3;

[[noreturn]] void failUnreachable(const std::string& who, const kj::Exception& reason) {
  // Whatever the reason: for a command they all mean that the cluster is not there for it.
  kj::throwFatalException(KJ_EXCEPTION(
      DISCONNECTED, kj::str(who.c_str(), " cannot be reached; ", sentenceOf(reason).c_str())));
}

}  // namespace

void refuseClosedSockets(const std::vector<std::string>& nameservers) {
  if (!areClosedSockets(nameservers)) return;
  failCommand(
      kExitDenied,
      "this needs root here: the cluster's sockets are closed to you. With paths inside "
      "one mount, trash, log, restore, keep, ls, cat, info, du, quota, policy and snapshot do not");
}

std::set<NodeId> storesInUse(const View& view) {
  std::set<NodeId> stores;
  for (auto& [id, chain] : view.chains) {
    for (auto& member : chain.members) stores.insert(member.node);
    for (auto& stripe : chain.stripes) {
      for (auto& member : stripe.members) stores.insert(member.node);
    }
  }
  return stores;
}

struct ClusterClient::Impl {
  // Goes from the last to the first: connections before the loop.
  kj::Own<kj::AsyncIoContext> ownIo;
  kj::AsyncIoContext& io;
  RealEnv real{io, {"", "", 1}};
  kj::Own<LeaderLink> link;
  kj::Maybe<schema::NameDoor::Client> door;
  kj::Maybe<schema::Admin::Client> admin;
  std::map<NodeId, kj::Own<Connection>> stores;
  std::string names;  // the name servers' addresses, for a person
  bool timedOut = false;  // the last question did
  const uint64_t wholeMs_;
  const kj::TimePoint began = real.env.clock.timer().now();

  explicit Impl(uint64_t whole)
      : ownIo(kj::heap<kj::AsyncIoContext>(kj::setupAsyncIo())), io(*ownIo), wholeMs_(whole) {}
  explicit Impl(kj::AsyncIoContext& existing) : io(existing), wholeMs_(0) {}

  uint64_t patienceMs(uint64_t usualMs) {
    if (wholeMs_ == 0) return usualMs;
    auto spent = static_cast<uint64_t>((real.env.clock.timer().now() - began) / kj::MILLISECONDS);
    return std::min(usualMs, spent < wholeMs_ ? wholeMs_ - spent : 1);
  }

  kj::Promise<void> silence(uint64_t limitMs) {
    // Throws when the time is over.
    timedOut = false;
    auto seconds = ((wholeMs_ == 0 ? limitMs : wholeMs_) + 999) / 1000;
    auto sentence = kj::str("no answer within ", seconds, " seconds from the name server at ",
                            names.c_str(), "; it is stopped or unreachable");
    return real.env.clock.timer()
        .afterDelay(limitMs * kj::MILLISECONDS)
        .then([this, sentence = kj::mv(sentence)]() mutable -> kj::Promise<void> {
          timedOut = true;
          return kj::Exception(kj::Exception::Type::DISCONNECTED, __FILE__, __LINE__,
                               kj::mv(sentence));
        });
  }

  kj::Own<Connection> connect(const std::vector<std::string>& to, const std::string& who) {
    refuseClosedSockets(to);
    auto addresses = textsOf(to);
    kj::Maybe<kj::Own<Connection>> made;
    auto wholeMs = patienceMs(kConnectMs);
    // One address that is silent must not take the time of the others.
    auto eachMs = addresses.size() < 2 ? wholeMs + kMarginMs : wholeMs / addresses.size();
    auto failed = kj::runCatchingExceptions([&]() {
      auto dialed = dial(real.env, addresses, eachMs);
      made =
          dialed
              .exclusiveJoin(silence(wholeMs).then([]() -> kj::Own<Connection> { KJ_UNREACHABLE; }))
              .wait(io.waitScope);
    });
    KJ_IF_MAYBE(e, failed) failUnreachable(who, *e);
    return kj::mv(KJ_ASSERT_NONNULL(made));
  }
};

ClusterClient::ClusterClient(const Where& where, uint64_t wholeMs) {
  auto addresses = findNameservers(where);  // first: it selects the key directory
  impl_ = kj::heap<Impl>(wholeMs);
  link(addresses);
}

ClusterClient::ClusterClient(const std::vector<std::string>& nameservers, kj::AsyncIoContext& io)
    : impl_(kj::heap<Impl>(io)) {
  link(nameservers);
}

void ClusterClient::link(const std::vector<std::string>& addresses) {
  KJ_REQUIRE(!addresses.empty(), "no name server is named for this cluster");
  impl_->names = kj::strArray(addresses, ", ").cStr();
  refuseClosedSockets(addresses);
  impl_->link = kj::heap<LeaderLink>(env(), addresses, groupMemoryFor(addresses));
  reconnect();
}

ClusterClient::~ClusterClient() noexcept(false) {}

void ClusterClient::reconnect() {
  auto electionMs = impl_->wholeMs_ == 0 ? kElectionWaitMs : kGlanceElectionWaitMs;
  kj::Promise<capnp::Capability::Client> reaching = impl_->link->reach(electionMs);
  auto refused = [](kj::Exception&& e) -> capnp::Capability::Client {
    failUnreachable("the cluster's name server", e);
  };
  auto reached = reaching.catch_(kj::mv(refused)).fork();
  // A refusal is reported now. Silence is left to the first question: a verb may have something else to say before.
  auto soon = env().clock.timer().afterDelay(kRefusalMs * kj::MILLISECONDS);
  reached.addBranch().ignoreResult().exclusiveJoin(kj::mv(soon)).wait(scope());
  auto door = capnp::Capability::Client(reached.addBranch()).castAs<schema::NameDoor>();
  impl_->admin = door.adminRequest().send().getAdmin();
  impl_->door = kj::mv(door);
}

schema::Admin::Client& ClusterClient::admin() {
  return KJ_ASSERT_NONNULL(impl_->admin);
}

schema::Group::Client ClusterClient::group() {
  return KJ_ASSERT_NONNULL(impl_->door).groupRequest().send().getGroup();
}

std::string ClusterClient::statusJson() {
  std::string text;
  acrossFailovers([&]() { text = ask(admin().statusRequest().send()).getJson(); });
  return text;
}

void ClusterClient::acrossFailovers(kj::FunctionParam<void()> questions) {
  for (int tries = 1;; ++tries) {
    auto failed = kj::runCatchingExceptions([&]() { questions(); });
    if (failed == nullptr) return;
    auto& reason = KJ_ASSERT_NONNULL(failed);
    if (impl_->timedOut || !mayRetry(reason) || tries == kFailoverTries)
      kj::throwFatalException(kj::mv(reason));
    reconnect();
  }
}

kj::Promise<void> ClusterClient::late() {
  return impl_->silence(impl_->patienceMs(kAnswerMs));
}

kj::WaitScope& ClusterClient::scope() {
  return impl_->io.waitScope;
}

Env& ClusterClient::env() {
  return impl_->real.env;
}

View ClusterClient::view() {
  auto answer = ask(admin().viewRequest().send());
  auto view = fromWire(answer.getView());
  noteView(env(), view);
  return view;
}

View ClusterClient::viewWithStripes() {
  auto all = view();
  queryStripes(all, admin(), [this](auto call) { return ask(kj::mv(call)); });
  return all;
}

schema::StoreDoor::Client ClusterClient::store(const NodeInfo& node) {
  auto found = impl_->stores.find(node.id);
  if (found == impl_->stores.end()) {
    auto connection = impl_->connect(node.addresses, "store " + node.name);
    found = impl_->stores.emplace(node.id, kj::mv(connection)).first;
  }
  return found->second->bootstrap().castAs<schema::StoreDoor>();
}

}  // namespace dfs
