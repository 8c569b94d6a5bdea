#include "tools/setup/probe.h"

#include "common/async/retry.h"
#include "common/async/waiting.h"
#include "common/cluster/leader_link.h"
#include "common/cluster/stripe_query.h"
#include "common/host/key_directory.h"
#include "common/net/trust.h"
#include "common/net/wire.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/status/cluster.h"
#include "common/status/store_daemon.h"
#include "common/text/sentence.h"
#include "storaged/block/block_store.h"

#include <fcntl.h>
#include <rpc-schema/cluster.capnp.h>
#include <rpc-schema/storage.capnp.h>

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

ListedDaemon listedStore(const status::Store& store) {
  auto& moving = store.moving;
  return {.name = store.name,
          .addresses = store.addresses,
          .online = store.state == status::StoreState::ONLINE && store.silentMs < kSilentStoreMs,
          .uuid = store.uuid,
          .node = static_cast<uint32_t>(store.id),
          .lost = store.duty == status::StoreDuty::LOST,
          .host = store.host,
          .drained = store.duty == status::StoreDuty::DRAINED,
          .moving = moving ? moving->text : "",
          .stuck = moving && moving->chains != 0 && moving->stuckChains == moving->chains,
          .storageClass = store.storageClass.value_or("")};
}

void readStatus(const status::Cluster& cluster, ClusterReport& state) {
  state.cluster = cluster.uuid();
  if (cluster.security && cluster.security->mode != SecurityMode::OPEN) {
    bool closed = cluster.security->mode == SecurityMode::CLOSED;
    state.security = closed ? SecurityMode::CLOSED : SecurityMode::CONVERTING;
  }
  state.hasChains = cluster.chains && cluster.chains->total > 0;
  state.replicas = cluster.settings.effectiveReplicas.value_or(1);
  if (cluster.group) {
    state.voters = cluster.group->voters;
    state.tolerates = cluster.group->tolerates.value_or(0);
  }
  for (auto& issue : cluster.health.issues) {
    if (issue.code == "STORE_SYNCING" || issue.code == "CHAINS_SHORT") state.isReplicating = true;
    if (issue.code == "STORES_APART")
      state.storesApart.insert(issue.stores.begin(), issue.stores.end());
  }
  for (auto& one : cluster.nameservers) {
    state.nameServers.push_back({.name = one.name,
                                 .addresses = one.addresses,
                                 .online = one.state != status::NameServerState::UNREACHABLE,
                                 .member = one.member,
                                 .resyncing = one.state == status::NameServerState::RESYNCING});
  }
  for (auto& store : cluster.stores) state.stores.push_back(listedStore(store));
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
  auto watched = await(answerTo(groupOf(door).watchRequest().send()));
  auto group = watched.getState();
  state.cluster = fromWire(group.getCluster());
  state.leap = group.getLeap();
  state.self = group.getSelf();
  state.serving = group.getServing();
  if (real_.env.network.trust()->isRestricted()) {
    state.security = SecurityMode::CLOSED;
    readMembers(group, state);
    return state;
  }
  if (state.serving) {
    auto answer = await(answerTo(adminOf(door).statusRequest().send()));
    auto cluster = status::parse<status::Cluster>(answer.getJson());
    state.serving = cluster.fromLeader();  // it may have stepped down meanwhile
    if (state.serving) readStatus(cluster, state);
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
    auto answer = await(answerTo(admin.statusRequest().send()));
    serves = status::parse<status::StoreDaemon>(answer.getJson()).mayServe;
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
    auto ask = [this](auto call) { return this->await(answerTo(kj::mv(call))); };
    auto all = fromWire(ask(adminOf(door).viewRequest().send()).getView());
    queryStripes(all, adminOf(door), ask);
    return all;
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
