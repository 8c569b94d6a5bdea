#include "tools/setup/probe.h"

#include "common/async/retry.h"
#include "common/async/waiting.h"
#include "common/cluster/leader_link.h"
#include "common/host/key_directory.h"
#include "common/net/trust.h"
#include "common/net/wire.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/name_text.h"
#include "common/text/sentence.h"
#include "storaged/block/block_store.h"
#include "tools/setup/host.h"

#include <fcntl.h>
#include <rpc-schema/cluster.capnp.h>
#include <rpc-schema/storage.capnp.h>
#include <nlohmann/json.hpp>

namespace dfs {
namespace {

constexpr uint64_t kProbeDialMs = 3'000;
constexpr uint64_t kProbeElectionMs = 2'000;
constexpr uint64_t kProbeAnswerMs = 8'000;
constexpr uint64_t kSilentStoreMs =
    2'000;  // a new leader waits much longer before it says "offline"
constexpr uint64_t kArrivalMs = 1'000;
constexpr uint32_t kRemoveTries = 25;
constexpr auto kRemovePause = 200 * kj::MILLISECONDS;

Uuid uuidIn(const nlohmann::json& object) {
  return parseUuid(object.value("uuid", "").c_str()).orDefault(Uuid());
}

void readStatus(const nlohmann::json& status, ClusterReport& state) {
  auto none = nlohmann::json::object();
  std::vector<std::string> nowhere;
  state.cluster = uuidIn(status.value("cluster", none));
  auto mode = status.value("security", none).value("mode", "open");
  if (mode != "open") {
    state.security = mode == "closed" ? SecurityMode::CLOSED : SecurityMode::CONVERTING;
  }
  state.hasChains = status.value("chains", none).value("total", 0) > 0;
  state.replicas = status.value("cluster", none).value("effectiveReplicas", 1);
  state.voters = status.value("group", none).value("voters", 1);
  state.tolerates = status.value("group", none).value("tolerates", 0);
  for (auto& issue : status.value("health", none).value("issues", none)) {
    auto code = issue.value("code", "");
    if (code == "STORE_SYNCING" || code == "CHAINS_SHORT") state.isReplicating = true;
    if (code == "STORES_APART") state.storesApart.push_back(issue.value("what", ""));
  }
  for (auto& one : status.value("nameservers", none)) {
    auto word = one.value("state", "online");
    state.nameServers.push_back({one.value("id", ""), one.value("addresses", nowhere),
                                 word != "unreachable", one.value("member", uint64_t(1))});
    state.nameServers.back().resyncing = word == "resyncing";
  }
  for (auto& one : status.value("stores", none)) {
    bool online =
        one.value("state", "") == "online" && one.value("silentMs", uint64_t(0)) < kSilentStoreMs;
    state.stores.push_back({one.value("name", ""), one.value("addresses", nowhere), online, 0,
                            uuidIn(one), one.value("id", 0U), one.value("duty", "") == "lost"});
    auto& store = state.stores.back();
    store.host = one.value("host", "");
    store.drained = one.value("duty", "") == "drained";
    if (auto moving = one.value("moving", nlohmann::json()); moving.is_object()) {
      store.moving = moving.value("text", "");
      store.stuck = moving["chains"] != 0 && moving["stuckChains"] == moving["chains"];
    }
  }
}

void readMembers(schema::GroupState::Reader group, ClusterReport& state) {
  for (auto member : group.getMembers()) {
    ListedDaemon listed{member.getName(), {}, false, member.getId()};
    for (auto address : member.getAddresses()) listed.addresses.push_back(address);
    state.nameServers.push_back(kj::mv(listed));
  }
}

schema::Group::Client groupOf(capnp::Capability::Client& door) {
  return door.castAs<schema::NameDoor>().groupRequest().send().getGroup();
}

schema::Admin::Client adminOf(capnp::Capability::Client& door) {
  return door.castAs<schema::NameDoor>().adminRequest().send().getAdmin();
}

template <typename T> kj::Promise<capnp::Response<T>> answerTo(capnp::RemotePromise<T> sent) {
  return kj::mv(sent);
}

template <typename T> bool isUnimplemented(Tried<T>& tried) {
  // Throws any other failure.
  KJ_IF_MAYBE(e, tried.failure) {
    if (e->getType() != kj::Exception::Type::UNIMPLEMENTED) kj::throwFatalException(kj::mv(*e));
    return true;
  }
  return false;
}

}  // namespace

Probe::Probe()
    : io_(kj::setupAsyncIo()),
      real_(io_, {"", "", 1}),
      plainNetwork_(newRealNetwork(io_)),
      plain_{real_.env.clock, real_.env.random, *plainNetwork_, real_.env.disk} {}

void Probe::forgetCluster() {
  // The next address may be another cluster's, and a step may have made a key.
  real_.env.network.trust()->useCluster(Uuid());
  real_.env.network.trust()->reload();
}

template <typename T> T Probe::await(kj::Promise<T> promise) {
  // The timer stands still while the loop does not run.
  io_.waitScope.poll();
  return withTimeout(real_.env, kProbeAnswerMs, kj::mv(promise)).wait(io_.waitScope);
}

template <typename Func>
auto Probe::withLeader(const std::vector<std::string>& cluster, Func func) {
  io_.waitScope.poll();
  forgetCluster();
  LeaderLink link(real_.env, cluster);
  auto door = await<capnp::Capability::Client>(link.reach(kProbeElectionMs));
  return func(door);
}

template <typename Func> bool Probe::succeeds(Func func) {
  io_.waitScope.poll();
  auto failure = kj::runCatchingExceptions(func);
  KJ_IF_MAYBE(e, failure) lastError_ = sentenceOf(*e);
  return failure == nullptr;
}

ClusterReport Probe::stateAt(capnp::Capability::Client door) {
  ClusterReport state;
  auto watched = await(attempt(answerTo(groupOf(door).watchRequest().send())));
  state.older = state.serving = isUnimplemented(watched);
  KJ_IF_MAYBE(answer, watched.value) {
    auto group = answer->getState();
    state.cluster = fromWire(group.getCluster());
    state.leap = group.getLeap();
    state.self = group.getSelf();
    state.serving = group.getServing();
    if (real_.env.network.trust()->isRestricted()) {
      state.security = SecurityMode::CLOSED;
      readMembers(group, state);
      return state;
    }
  }
  if (state.serving) {
    auto answer = await(answerTo(adminOf(door).statusRequest().send()));
    readStatus(parsed(answer.getJson()), state);
  }
  return state;
}

std::optional<ClusterReport> Probe::askMember(const std::string& address) {
  std::optional<ClusterReport> state;
  auto ask = [&]() {
    auto connection = await(dial(real_.env, textsOf({address}), kProbeDialMs));
    state = stateAt(connection->bootstrap());
  };
  forgetCluster();
  if (succeeds(ask) || !isDenial(lastError_)) return state;
  // One that has missed a rotation is known only by this machine's own key, which needs the cluster to be named.
  for (auto& keys : KeyDirectory().load()) {
    real_.env.network.trust()->useCluster(keys.cluster);
    if (succeeds(ask)) break;
  }
  return state;
}

std::optional<ClusterReport> Probe::askCluster(const std::vector<std::string>& addresses) {
  std::optional<ClusterReport> state;
  succeeds([&]() { state = withLeader(addresses, [this](auto& door) { return stateAt(door); }); });
  return state;
}

bool Probe::canCall(const std::vector<std::string>& addresses) {
  return succeeds([&]() { await(dial(plain_, textsOf(addresses), kProbeDialMs)); });
}

void Probe::checkPortFree(const std::string& listen) {
  if (listen.starts_with("unix:")) return;
  if (succeeds([&]() { await(real_.env.network.listen(listen.c_str())); })) return;
  failCommand(kExitFailed,
              "cannot listen on " + listen + " (" + lastError_ +
                  "). Stop the program that uses the port, or choose others with --port");
}

void Probe::checkOwnAddress(const std::string& listen, const std::string& advertised) {
  auto listener = await(real_.env.network.listen(listen.c_str()));
  if (canCall({advertised})) {
    if (succeeds([&]() { await(withTimeout(real_.env, kArrivalMs, listener->accept())); })) return;
    lastError_ = "another machine answers there";
  }
  failCommand(kExitUnreachable, "this machine cannot connect to itself at " + advertised + " (" +
                                    lastError_ + "). Name its address with --advertise");
}

bool Probe::storeServes(const std::string& address) {
  bool serves = false;
  succeeds([&]() {
    auto connection = await(dial(real_.env, textsOf({address}), kProbeDialMs));
    auto admin =
        connection->bootstrap().castAs<schema::StoreDoor>().adminRequest().send().getAdmin();
    serves =
        parsed(await(answerTo(admin.statusRequest().send())).getJson()).value("mayServe", false);
  });
  return serves;
}

void Probe::introduce(const std::string& member, const std::vector<std::string>& others) {
  (void)kj::runCatchingExceptions([&]() {
    io_.waitScope.poll();
    auto connection = await(dial(real_.env, textsOf({member}), kProbeDialMs));
    auto door = connection->bootstrap();
    auto request = groupOf(door).introduceRequest();
    auto list = request.initAddresses(others.size());
    for (unsigned i = 0; i < list.size(); ++i) list.set(i, others[i]);
    await(answerTo(request.send()));
  });
}

bool Probe::reservePlace(const std::vector<std::string>& cluster, const std::string& name,
                         uint32_t membersMax) {
  auto err = Errno::OK;
  succeeds([&]() {
    err = withLeader(cluster, [&](auto& door) {
      auto request = groupOf(door).reserveRequest();
      request.setName(name);
      request.setMembersMax(membersMax);
      return await(answerTo(request.send())).getErr();
    });
  });
  return err != Errno::REFUSED;
}

std::string Probe::removeMember(const std::vector<std::string>& cluster, uint64_t member,
                                bool planOnly) {
  for (uint32_t tries = 1;; ++tries) {
    auto ask = [&](auto& door) {
      auto request = groupOf(door).removeRequest();
      request.setMember(member);
      request.setPlanOnly(planOnly);
      auto results = await(answerTo(request.send()));
      return std::pair<Errno, std::string>(results.getErr(), results.getText());
    };
    std::pair<Errno, std::string> answer;
    // A leader that is to be removed hands over first, which may end the connection.
    if (!succeeds([&]() { answer = withLeader(cluster, ask); }))
      answer = {Errno::AGAIN, lastError_};
    if (answer.first == Errno::OK || answer.first == Errno::NO_ENT) return answer.second;
    if (answer.first == Errno::BUSY) failCommand(kExitUnsafe, answer.second);
    bool transient = answer.first == Errno::AGAIN || answer.first == Errno::NOT_LEADER;
    if (!transient || tries == kRemoveTries) failCommand(kExitFailed, answer.second);
    await(real_.env.clock.timer().afterDelay(kRemovePause));
  }
}

std::string Probe::orderStore(const std::vector<std::string>& cluster, uint32_t node,
                              schema::Admin::Order order, bool planOnly) {
  return withLeader(cluster, [&](auto& door) {
    auto request = adminOf(door).orderRequest();
    request.setNode(node);
    request.setOrder(order);
    request.setPlanOnly(planOnly);
    auto answer = await(answerTo(request.send()));
    if (answer.getErr() == Errno::OK) return std::string(answer.getText());
    failCommand(answer.getErr() == Errno::BUSY ? kExitUnsafe : kExitFailed, answer.getText());
  });
}

View Probe::view(const std::vector<std::string>& cluster) {
  return withLeader(cluster, [&](auto& door) {
    return fromWire(await(answerTo(adminOf(door).viewRequest().send())).getView());
  });
}

Probe::Identity Probe::identityOfStore(const std::string& data) {
  kj::AutoCloseFd directory(open(data.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (directory.get() < 0) return {};
  WorkerPool pool(1, "dfs-disk");
  auto disk = newRealDisk(pool, directory, "");
  Env env{real_.env.clock, real_.env.random, real_.env.network, *disk};
  auto identity = await(readIdentity(env)).orDefault(StoreIdentity());
  return {identity.store, identity.cluster};
}

}  // namespace dfs
