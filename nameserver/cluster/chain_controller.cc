#include "nameserver/cluster/chain_controller.h"

#include "common/cluster/versions.h"
#include "nameserver/cluster/fence.h"
#include "nameserver/cluster/standstill.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kTickMs = 100;
constexpr uint64_t kHealMs = 1'000;
// How long stores are away, and how full, changes without an event.
constexpr size_t kChainsPerCommand = 1000;  // some 150 bytes each: below kEntryBytesMax
constexpr size_t kRecordsPerMove = 8;  // that are visited in the time that a chain's rules take
static_assert(kChainsPerCommand * 250 <= kEntryBytesMax);

std::string addressText(const NodeInfo& node) {
  return node.addresses.empty() ? "an unknown address" : node.addresses[0];
}

const NodeInfo* byUuid(const View& view, const Uuid& uuid) {
  for (auto& [id, node] : view.nodes) {
    if (node.uuid == uuid) return &node;
  }
  return nullptr;
}

}  // namespace

Membership::Membership(Env& env, ClusterState& state, Proposer& proposer, NodeBook& book,
                       ClusterOptions options)
    : env_(env),
      state_(state),
      proposer_(proposer),
      book_(book),
      options_(options),
      view_(state.view()),
      tasks_(*this) {
  checkReady();
  tasks_.add(run());
}

void Membership::viewMayHaveChanged() {
  if (state_.viewVersion() == view_.version) return;
  if (changes_.advance(view_, state_.changedView())) dirty_ = true;
  viewWaiters_.reached(view_.version);
  checkReady();
}

void Membership::writeView(uint64_t base, Audience audience, schema::View::Builder b) {
  viewMayHaveChanged();
  changes_.write(view_, base, audience, b);
}

kj::Promise<void> Membership::viewAfter(uint64_t version) {
  viewMayHaveChanged();
  if (view_.version > version) return kj::READY_NOW;
  return viewWaiters_.wait(version + 1);
}

kj::Promise<void> Membership::settled(uint64_t version) {
  if (unsettledBecause(version).empty()) return kj::READY_NOW;
  auto promise = fenceWaiters_.wait(version);
  kick();
  return promise;
}

std::string Membership::unsettledBecause(uint64_t version) {
  viewMayHaveChanged();
  return unsettled(view_, book_, version);
}

kj::Promise<void> Membership::whenReady() {
  if (ready_) return kj::READY_NOW;
  return readyWaiters_.wait(0);
}

ChainPlan Membership::plan() {
  uint8_t replicas = 0;
  KJ_IF_MAYBE(cluster, state_.cluster()) {
    replicas = cluster->replicas;
  }
  return planFor(view_, replicas);
}

void Membership::kick() {
  dirty_ = true;
  KJ_IF_MAYBE(k, kick_) {
    (*k)->fulfill();
  }
}

void Membership::beaten(NodeId node, bool news) {
  if (news) kick();
  checkFences();
}

kj::Promise<Enrolled> Membership::enroll(NodeInfo node, Uuid cluster, StoreSpace space,
                                         DiskReport disk, schema::NodeControl::Client control) {
  Enrolled answer;
  auto info = state_.cluster();
  if (info == nullptr) {
    answer.err = Errno::REFUSED;
    answer.why = "no cluster has been created here";
    return answer;
  }
  auto ours = KJ_ASSERT_NONNULL(info).uuid;
  answer.cluster = ours;
  if (cluster && cluster != ours) {
    answer.err = Errno::WRONG_CLUSTER;
    answer.why = std::string("the store belongs to cluster ") + toString(cluster).cStr() +
                 ", this is cluster " + toString(ours).cStr();
    return answer;
  }
  if (!node.uuid || node.addresses.empty()) {
    answer.err = Errno::INVAL;
    answer.why = "a daemon must name the uuid of its store and an address";
    return answer;
  }
  if (enrolling_.size() >= kNodesMax) {
    answer.err = Errno::OVERLOADED;
    answer.why = "too many daemons register at once";
    return answer;
  }
  auto paf = kj::newPromiseAndFulfiller<Enrolled>();
  enrolling_.push_back(
      Enrolling{kj::mv(node), space, kj::mv(disk), kj::mv(control), kj::mv(paf.fulfiller)});
  kick();
  return kj::mv(paf.promise);
}

// --- the loop ---

Task<void> Membership::run() {
  for (;;) {
    auto paf = kj::newPromiseAndFulfiller<void>();
    kick_ = kj::mv(paf.fulfiller);
    auto tick = env_.clock.timer().afterDelay(kTickMs * kj::MILLISECONDS);
    auto next = dirty_ ? kj::Promise<void>(kj::READY_NOW) : tick.exclusiveJoin(kj::mv(paf.promise));
    auto before = book_.nowMs();
    co_await kj::mv(next);
    if (book_.nowMs() > before + kTickMs + kStandstillMs) book_.stoodStill();
    book_.checkOverload();
    kick_ = nullptr;
    if (!proposer_.leading()) {
      stepFailed(KJ_EXCEPTION(DISCONNECTED, "this name server does not lead"));
      co_return;  // the owner makes a new one when it leads again
    }
    kj::Promise<void> work = step();
    bool failed = false;
    auto done = work.catch_([this, &failed](kj::Exception&& e) {
      failed = true;
      stepFailed(kj::mv(e));
    });
    co_await kj::mv(done);
    if (failed) {
      co_await env_.clock.timer().afterDelay(kTickMs * kj::MILLISECONDS);
    }
  }
}

void Membership::stepFailed(kj::Exception&& e) {
  // Whoever registers comes again; everything else is computed anew by the next step.
  KJ_LOG(WARNING, "a change of stores and chains failed and will be retried", e.getDescription());
  for (auto& pending : enrolling_) {
    pending.done->reject(
        KJ_EXCEPTION(DISCONNECTED, "the registration could not be written; register again"));
  }
  enrolling_.clear();
  for (auto& one : orders_) {
    one.done->reject(KJ_EXCEPTION(DISCONNECTED, "the change could not be written; try again"));
  }
  orders_.clear();
  dirty_ = true;
}

Task<void> Membership::step() {
  viewMayHaveChanged();
  for (auto& e : enrolling_) e.taken = true;
  for (auto& e : enrolling_) {
    if (!e.taken) break;
    admitOrRefuse(e);
    co_await budget_.spend(view_.nodes.size() / kRecordsPerMove);
  }
  std::map<NodeId, Presence> now;
  for (auto& [id, node] : view_.nodes) now[id] = book_.presence(node);
  if (!dirty_ && now == seen_) {
    if (book_.nowMs() < healedMs_ + kHealMs) co_return;
    // Who is to serve first depends on room too.
    dirty_ = std::any_of(view_.chains.begin(), view_.chains.end(),
                         [](auto& chain) { return chain.second.servingCount() == 0; });
    co_await healChains();
    co_return;
  }
  dirty_ = !enrolling_.empty() && !enrolling_.back().taken;
  seen_ = kj::mv(now);

  noteLost();
  co_await followOrders();
  co_await enrollNewStores();
  co_await adoptChains();
  co_await moveChains();
  co_await writeNodes();
  co_await finishEnrolling();
  co_await writeEpochs();
  co_await makeChains();
  co_await healChains();

  viewMayHaveChanged();
  checkReady();
  checkFences();
}

void Membership::noteLost() {
  // Before anything is proposed: from here on a late beat of theirs is refused.
  for (auto& [id, presence] : seen_) {
    if (presence != Presence::GONE) continue;
    auto heard = book_.find(id);
    if (heard == nullptr || heard->silentSinceMs == 0) {
      auto broken = heard == nullptr ? std::string() : heard->broken;
      auto silentMs = book_.silentMs(id);
      KJ_LOG(WARNING, "a storage daemon is out of service", view_.nodes[id].name, silentMs, broken);
    }
    book_.lose(id);
  }
}

void Membership::refuse(Enrolling& e, Errno err, std::string why) {
  e.refused = true;
  Enrolled answer;
  answer.err = err;
  answer.why = kj::mv(why);
  e.done->fulfill(kj::mv(answer));
}

void Membership::admitOrRefuse(Enrolling& e) {
  if (e.refused) return;
  if (view_.removed.count(e.node.uuid) != 0) {
    return refuse(
        e, Errno::INVAL,
        e.node.name +
            " was removed from this cluster; to use its disk for a new store, empty its directory. "
            "But keep it while `dfs fsck` reports lost blocks, which `dfs rescue` may find there");
  }
  for (auto& other : enrolling_) {
    // Of two for one store the newer start counts, or the call that came last.
    if (&other == &e || other.refused || other.node.uuid != e.node.uuid) continue;
    if (other.node.incarnation < e.node.incarnation) continue;
    if (other.node.incarnation == e.node.incarnation && &other < &e) continue;
    return refuse(e, Errno::STALE, "a newer registration of this store came at the same time");
  }
  auto known = byUuid(view_, e.node.uuid);
  if (known == nullptr && view_.nodes.size() >= kStoresMax) {
    return refuse(e, Errno::INVAL,
                  "the cluster has " + std::to_string(kStoresMax) +
                      " stores, which is the limit; remove one, or combine disks into one store");
  }
  e.isNew = known == nullptr;
  if (e.isNew) return;
  bool newStart = e.node.incarnation != known->incarnation;
  bool olderDisk = newStart && e.disk.olderThan(known->incarnation);
  auto heard = book_.find(known->id);
  bool served = book_.presence(*known) != Presence::GONE && heard != nullptr &&
                heard->registration != 0 && heard->connected;
  bool elsewhere = known->addresses != e.node.addresses;  // a clone, or it has just moved
  if (served && (olderDisk || elsewhere || e.node.incarnation < known->incarnation)) {
    bool isClone = elsewhere && book_.isClone(known->id, addressText(e.node));
    return refuse(e, isClone ? Errno::EXIST : Errno::REFUSED,
                  "the store " + std::string(toString(e.node.uuid).cStr()) +
                      " is already served by " + known->name + " at " + addressText(*known) +
                      "; if its directory was copied, remove the copy");
  }
  if (!olderDisk) return;
  if (heard == nullptr || !book_.hasOlderDisk(*heard)) {
    KJ_LOG(WARNING, "the disk of a store is older than the one that served", known->name,
           e.disk.saw[0], known->incarnation);
  }
  e.olderDisk = true;
  book_.foundOlderDisk(known->id);
}

Task<void> Membership::enrollNewStores() {
  // Unknown stores get their numbers; they are in no chain yet.
  std::vector<NodeInfo> fresh;
  for (auto& e : enrolling_) {
    if (!e.isNew || e.refused) continue;
    auto node = e.node;
    node.id = NodeId();
    node.online = true;
    node.role =
        view_.chains.empty() ? NodeRole() : NodeRole{Duty::FILLING, env_.clock.wallTime().sec};
    fresh.push_back(kj::mv(node));
  }
  for (auto& node : fresh) {
    co_await supersede(node);
    auto err = co_await putNode(node);
    if (err != Errno::OK) KJ_LOG(WARNING, "a new store was refused", node.name, nameOf(err));
  }
  viewMayHaveChanged();
}

Membership::Admitted Membership::admitted() const {
  std::map<Uuid, const Enrolling*> taken;
  for (auto& e : enrolling_) {
    if (e.taken && !e.refused) taken[e.node.uuid] = &e;
  }
  Admitted all;
  for (auto& [id, node] : view_.nodes) {
    if (taken.contains(node.uuid)) all[id] = taken.at(node.uuid);
  }
  return all;
}

ChainReports Membership::reportsFor(const ChainInfo& chain, const StoreLooks& stores,
                                    const Admitted& arriving) {
  using Activity = schema::Registration::Activity;
  // An older leader would never end a read-only state.
  bool mayBeReadOnly =
      supports(KJ_ASSERT_NONNULL(state_.cluster()).format, Feature::READ_ONLY_CHAINS);
  ChainReports reports;
  uint64_t most = 0;
  for (auto& m : chain.members) {
    if (stores.at(m.node).alive) most = std::max(most, stores.at(m.node).heldOf(chain.id));
  }
  for (auto& m : chain.members) {
    auto node = view_.node(m.node);
    if (node == nullptr) continue;
    MemberReport report;
    report.incarnation = node->incarnation;
    auto known = seen_.find(m.node);
    report.presence = known == seen_.end() ? Presence::UNKNOWN : known->second;
    auto& look = stores.at(m.node);
    for (auto& [other, forLong] : look.apart) report.apart.insert(report.apart.end(), other);
    report.suspicion = look.suspicion;
    report.lacksRoom = look.counted && look.heldOf(chain.id) < most &&
                       look.heldOf(chain.id) + look.room < most + kBlockBytes;
    auto heard = book_.find(m.node);
    if (heard != nullptr) {
      auto ask = heard->asks.find(chain.id);
      report.asksToServe = ask != heard->asks.end() && ask->second == chain.epoch;
      report.canCompare = heard->canCompare;
      report.untouched = heard->untouched.count(chain.id) != 0;
      report.idle = mayBeReadOnly && heard->activity == Activity::IDLE;
      report.blocked = heard->activity == Activity::BLOCKED;
    }
    if (arriving.contains(m.node)) {
      auto& e = *arriving.at(m.node);
      bool sinceChanged = e.node.since != node->since;
      bool restarted = e.node.incarnation != node->incarnation || sinceChanged;
      if (restarted) {
        report = {Presence::RESTARTED, sinceChanged,     false,
                  !e.disk.saw.empty(), e.disk.untouched, e.node.incarnation};
      }
      if (!restarted && !e.disk.forgotten.empty())
        report.presence = Presence::UNKNOWN;  // whatever it was: it is waited for
      if (e.olderDisk) report = {.presence = Presence::GONE, .otherDisk = true};
    }
    if (node->incarnation == 0) report.otherDisk = true;
    reports[m.node] = report;
  }
  return reports;
}

std::vector<ChainId> Membership::chainsThatMayMove(const StoreLooks& stores,
                                                   const Admitted& arriving) {
  std::set<NodeId> troubled;
  for (auto& [id, presence] : seen_) {
    bool isApart = stores.contains(id) && !stores.at(id).apart.empty();
    if (presence == Presence::GONE || isApart) troubled.insert(id);
  }
  bool restores = false;
  for (auto [id, e] : arriving) {
    auto& known = view_.nodes.at(id);
    if (e->node.incarnation != known.incarnation || e->node.since != known.since)
      troubled.insert(id);
    restores = restores || !e->disk.forgotten.empty();
  }
  auto isWell = [&](auto& m) {
    return m.state == MemberState::SERVING && !troubled.contains(m.node);
  };
  std::vector<ChainId> chains;
  for (auto& [id, chain] : view_.chains) {
    if (restores || !std::ranges::all_of(chain.members, isWell)) chains.push_back(id);
  }
  return chains;
}

Task<void> Membership::moveChains() {
  std::vector<ChainInfo> moved;
  auto stores = looks();
  co_await budget_.spend(view_.chains.size());
  auto arriving = admitted();
  std::map<ChainId, std::vector<NodeId>> forgotten;
  for (auto [id, e] : arriving) {
    if (e->olderDisk) continue;
    for (auto chain : e->disk.forgotten) forgotten[chain].push_back(id);
  }
  auto chains = chainsThatMayMove(stores, arriving);
  co_await budget_.spend(view_.chains.size());
  for (auto id : chains) {
    auto next = view_.chains.at(id);
    for (auto node : forgotten[id]) next = withForgottenCopy(next, node);
    next = nextChain(next, reportsFor(next, stores, arriving));
    if (next.epoch != view_.chains.at(id).epoch) moved.push_back(kj::mv(next));
    co_await budget_.spend(kRecordsPerMove);
  }
  if (!moved.empty()) {
    KJ_LOG(INFO, "chains are reconfigured", moved.size());
    auto err = co_await putChains(moved);
    KJ_REQUIRE(err == Errno::OK, "chains could not be moved", nameOf(err));
    dirty_ = true;  // what moved may now move further
  }
  viewMayHaveChanged();
  for (auto& chain : moved) {
    for (auto& m : chain.members) {
      if (m.state != MemberState::LAST_SERVING) book_.heard(m.node).untouched.erase(chain.id);
    }
  }
  for (auto& [id, presence] : seen_) {
    if (presence != Presence::GONE) continue;
    auto& heard = book_.heard(id);
    if (heard.outAt == 0) heard.outAt = view_.version;
  }
}

Task<void> Membership::writeNodes() {
  // What silence changed; registrations come after this.
  std::vector<NodeInfo> offline;
  for (auto& [id, node] : view_.nodes) {
    auto found = seen_.find(id);
    bool online = found == seen_.end() || found->second != Presence::GONE;
    // A broken store that is well again needs no registration to be online.
    bool back = found != seen_.end() && found->second == Presence::ALIVE;
    if (node.online ? online : !back) continue;
    auto changed = node;
    changed.online = !node.online;
    offline.push_back(kj::mv(changed));
  }
  for (auto& node : offline) {
    auto err = co_await putNode(node);
    KJ_REQUIRE(err == Errno::OK, "a node could not be written", node.name, nameOf(err));
  }
  viewMayHaveChanged();
}

Task<void> Membership::finishEnrolling() {
  while (!enrolling_.empty() && enrolling_.front().taken) {
    auto& e = enrolling_.front();
    if (e.refused || !e.done->isWaiting()) {
      enrolling_.pop_front();
      continue;
    }
    auto known = byUuid(view_, e.node.uuid);
    if (e.olderDisk && !chainsWaitingFor(view_, known->id).empty()) {
      refuse(e, Errno::REFUSED,
             "the disk of " + known->name + " is older than the one that served last, and " +
                 std::to_string(chainsWaitingFor(view_, known->id).size()) +
                 " chains wait for what that one has; `dfs status` says what to do");
      enrolling_.pop_front();
      continue;
    }
    Enrolled answer;
    answer.cluster = KJ_ASSERT_NONNULL(state_.cluster()).uuid;
    if (known == nullptr) {
      answer.err = Errno::REFUSED;
      answer.why =
          "the name server refused the record of this daemon: too many daemons, or "
          "text that is too long";
    } else {
      auto node = e.node;
      node.id = known->id;
      node.role = known->role;
      node.online = true;
      if (node != *known) {
        answer.err = co_await putNode(node);
        viewMayHaveChanged();
      }
      if (answer.err == Errno::OK) {
        answer.id = node.id;
        answer.registration = book_.admit(node.id, e.space, kj::mv(e.control));
        noteDisk(node.id, e.disk);
        KJ_LOG(INFO, "a storage daemon has registered", node.name, addressText(node),
               node.incarnation);
      } else {
        answer.why = "the name server refused the record of this daemon";
      }
    }
    auto work = (e.disk.untouched ? view_.chains.size() : view_.nodes.size()) / kRecordsPerMove;
    e.done->fulfill(kj::mv(answer));
    enrolling_.pop_front();
    dirty_ = true;  // it is alive now
    co_await budget_.spend(work);
  }
}

void Membership::noteDisk(NodeId node, const DiskReport& disk) {
  auto& heard = book_.heard(node);
  heard.canCompare = !disk.saw.empty();
  heard.counting = disk.reports;
  if (!disk.untouched) return;
  for (auto& chain : chainsWaitingFor(view_, node)) heard.untouched.insert(chain.id);
}

std::vector<NodeId> Membership::usableNodes() const {
  std::vector<NodeId> usable;
  for (auto& [id, node] : view_.nodes) {
    if (book_.usable(node) && node.role.duty != Duty::DRAINING) usable.push_back(id);
  }
  return usable;
}

Task<void> Membership::makeChains() {
  auto usable = usableNodes();
  if (view_.chains.empty() && usable.size() < options_.nodesExpected) co_return;
  ChainMaker maker(view_, usable, plan(), view_.cluster.low ^ view_.cluster.high);
  co_await budget_.spend(view_.chains.size());
  std::vector<ChainInfo> chains;
  while (auto chain = maker.next()) {
    chains.push_back(kj::mv(*chain));
    co_await budget_.spend(usable.size() / kRecordsPerMove);
  }
  if (chains.empty()) co_return;
  KJ_LOG(INFO, "new chains", chains.size(), usable.size());
  auto err = co_await putChains(kj::mv(chains));
  KJ_REQUIRE(err == Errno::OK, "chains could not be made", nameOf(err));
  viewMayHaveChanged();
}

Task<Errno> Membership::putChains(std::vector<ChainInfo> chains) {
  for (size_t from = 0; from < chains.size(); from += kChainsPerCommand) {
    auto count = std::min(kChainsPerCommand, chains.size() - from);
    auto message = proposer_.command();
    auto list = message->getRoot<schema::Command>().getDo().initPutChains().initChains(
        static_cast<uint32_t>(count));
    for (uint32_t i = 0; i < count; ++i) toWire(chains[from + i], list[i]);
    auto outcome = co_await proposer_.propose(kj::mv(message));
    auto err = outcome->getRoot<schema::Outcome>().getErr();
    if (err != Errno::OK) co_return err;
    viewMayHaveChanged();
  }
  co_return Errno::OK;
}

Task<Errno> Membership::putNode(NodeInfo node) {
  auto message = proposer_.command();
  toWire(node, message->getRoot<schema::Command>().getDo().initPutNode());
  auto outcome = co_await proposer_.propose(kj::mv(message));
  co_return outcome->getRoot<schema::Outcome>().getErr();
}

void Membership::checkFences() {
  fenceWaiters_.forgetCancelled();
  while (!fenceWaiters_.empty()) {
    auto least = fenceWaiters_.least();
    if (!unsettled(view_, book_, least).empty()) return;
    fenceWaiters_.reached(least);
  }
}

void Membership::checkReady() {
  if (ready_ || view_.chains.empty()) return;
  ready_ = true;
  readyWaiters_.reached(0);
}

void Membership::taskFailed(kj::Exception&& exception) {
  // run() catches what a step throws; this is a bug, and without the loop nothing would ever move.
  KJ_LOG(ERROR, "monitoring of stores and chains has stopped", exception);
  tasks_.add(run());
}

}  // namespace dfs
