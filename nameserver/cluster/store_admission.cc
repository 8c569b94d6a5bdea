#include "nameserver/cluster/store_admission.h"

#include "nameserver/cluster/admin_plan.h"
#include "nameserver/cluster/stripes/stripe_condition.h"

namespace dfs {
namespace {

std::string addressText(const NodeInfo& node) {
  return node.addresses.empty() ? "an unknown address" : node.addresses[0];
}

const NodeInfo* byUuid(const View& view, const Uuid& uuid) {
  for (auto& [id, node] : view.nodes) {
    if (node.uuid == uuid) return &node;
  }
  return nullptr;
}

void refuse(PendingRegistration& pending, Errno err, std::string why) {
  pending.refused = true;
  pending.done->fulfill({err, kj::mv(why)});
}

std::string waitingForDisk(const StepContext& c, NodeId node) {
  // C11. Empty: nothing.
  if (auto chains = chainsWaitingFor(c.view, node).size())
    return std::to_string(chains) + " chains";
  auto stripes = stripesDependingOn(c.view, c.registry.summaries(c.view), node);
  return stripes == 0 ? "" : std::to_string(stripes) + " stripes";
}

bool outranks(const PendingRegistration& a, const PendingRegistration& b) {
  return !a.refused && a.node.uuid == b.node.uuid &&
         std::pair(a.node.incarnation, a.number) > std::pair(b.node.incarnation, b.number);
}

}  // namespace

kj::Promise<RegistrationResult> StoreAdmission::submit(NodeInfo node, Uuid cluster,
                                                       StoreSpace space, DiskReport disk,
                                                       schema::NodeControl::Client control) {
  auto info = c_.state.cluster();
  if (info == nullptr)
    return RegistrationResult{Errno::REFUSED, "no cluster has been created here"};
  auto ours = KJ_ASSERT_NONNULL(info).uuid;
  auto refusal = [ours](Errno err, std::string why) {
    return RegistrationResult{err, kj::mv(why), ours};
  };
  if (cluster && cluster != ours) {
    return refusal(Errno::WRONG_CLUSTER, std::string("the store belongs to cluster ") +
                                             toString(cluster).cStr() + ", this is cluster " +
                                             toString(ours).cStr());
  }
  if (!node.uuid || node.addresses.empty())
    return refusal(Errno::INVAL, "a daemon must name the uuid of its store and an address");
  if (queue_.size() >= kNodesMax)
    return refusal(Errno::OVERLOADED, "too many daemons register at once");
  auto paf = kj::newPromiseAndFulfiller<RegistrationResult>();
  queue_.push_back(
      {++lastNumber_, kj::mv(node), space, kj::mv(disk), kj::mv(control), kj::mv(paf.fulfiller)});
  c_.publisher.trigger.fire();
  return kj::mv(paf.promise);
}

std::vector<PendingRegistration*> StoreAdmission::takeBatch() {
  lastTaken_ = lastNumber_;
  std::vector<PendingRegistration*> batch;
  batch.reserve(queue_.size());
  for (auto& pending : queue_) batch.push_back(&pending);
  return batch;
}

void StoreAdmission::validate(PendingRegistration& pending) {
  auto& node = pending.node;
  if (c_.view.removed.count(node.uuid) != 0) {
    return refuse(
        pending, Errno::INVAL,
        node.name +
            " was removed from this cluster; to use its disk for a new store, empty its directory. "
            "But keep it while `dfs fsck` reports lost blocks, which `dfs rescue` may find there");
  }
  if (std::ranges::any_of(queue_, [&](auto& other) { return outranks(other, pending); }))
    return refuse(pending, Errno::STALE,
                  "a newer registration of this store came at the same time");
  auto known = byUuid(c_.view, node.uuid);
  if (known == nullptr && c_.view.nodes.size() >= kStoresMax) {
    return refuse(pending, Errno::INVAL,
                  "the cluster has " + std::to_string(kStoresMax) +
                      " stores, which is the limit; remove one, or combine disks into one store");
  }
  pending.isNew = known == nullptr;
  if (pending.isNew) return;
  bool newStart = node.incarnation != known->incarnation;
  bool olderDisk = newStart && pending.disk.olderThan(known->incarnation);
  auto store = c_.registry.find(known->id);
  bool served = c_.registry.presence(*known) != Presence::GONE && store != nullptr &&
                store->registration != 0 && store->connected;
  bool elsewhere = known->addresses != node.addresses;  // a clone, or it has just moved
  if (served && (olderDisk || elsewhere || node.incarnation < known->incarnation)) {
    bool isClone = elsewhere && c_.registry.isClone(known->id, addressText(node));
    return refuse(pending, isClone ? Errno::EXIST : Errno::REFUSED,
                  "the store " + std::string(toString(node.uuid).cStr()) +
                      " is already served by " + known->name + " at " + addressText(*known) +
                      "; if its directory was copied, remove the copy");
  }
  if (!olderDisk) return;
  if (store == nullptr || !c_.registry.hasOlderDisk(*store)) {
    KJ_LOG(WARNING, "the disk of a store is older than the one that served", known->name,
           pending.disk.saw[0], known->incarnation);
  }
  pending.olderDisk = true;
  c_.registry.foundOlderDisk(known->id);
}

Task<void> StoreAdmission::addNewStores() {
  std::vector<NodeInfo> fresh;
  for (auto& pending : queue_) {
    if (!pending.isNew || pending.refused) continue;
    auto& node = fresh.emplace_back(pending.node);
    node.id = NodeId();
    node.online = true;
    node.setAside = {};
    node.storageClass = c_.classToRecord(StorageClass::ANY, node.storageClass);
    node.role =
        c_.view.chains.empty() ? NodeRole() : NodeRole{Duty::FILLING, c_.clock.wallTime().sec};
  }
  for (auto& node : fresh) {
    co_await supersedeNamesake(node);
    auto err = co_await c_.putNode(node);
    if (err != Errno::OK) KJ_LOG(WARNING, "a new store was refused", node.name, nameOf(err));
  }
  c_.publisher.refresh();
}

Task<void> StoreAdmission::supersedeNamesake(NodeInfo by) {
  // A new store starts beside an absent one of its name and host only if an administrator has
  // declared that one lost (N1). With several, it is not known which was meant.
  auto absent = c_.registry.absentNamesakes(c_.view, by.name, by.host);
  if (absent.size() != 1) co_return;
  auto node = c_.view.nodes.at(absent[0]);
  node.role = {Duty::SUPERSEDED, c_.clock.wallTime().sec};
  (void)co_await c_.putNode(node);  // else it is replaced like any other
}

Arrivals StoreAdmission::arrivals() const {
  std::map<Uuid, const PendingRegistration*> taken;
  for (auto& pending : queue_) {
    if (pending.number <= lastTaken_ && !pending.refused) taken[pending.node.uuid] = &pending;
  }
  Arrivals all;
  for (auto& [id, node] : c_.view.nodes) {
    if (taken.contains(node.uuid)) all[id] = taken.at(node.uuid);
  }
  return all;
}

void StoreAdmission::refuseOlderDisks() {
  for (auto& pending : queue_) {
    if (pending.number > lastTaken_ || pending.refused || !pending.olderDisk) continue;
    auto known = byUuid(c_.view, pending.node.uuid);
    auto waiting = known == nullptr ? "" : waitingForDisk(c_, known->id);
    if (waiting.empty()) continue;
    refuse(pending, Errno::REFUSED,
           "the disk of " + known->name + " is older than the one that served last, and " +
               waiting + " wait for what that one has; `dfs status` says what to do");
  }
}

Task<void> StoreAdmission::finishBatch() {
  while (!queue_.empty() && queue_.front().number <= lastTaken_) {
    auto& pending = queue_.front();
    if (pending.refused || !pending.done->isWaiting()) {
      queue_.pop_front();
      continue;
    }
    auto known = byUuid(c_.view, pending.node.uuid);
    RegistrationResult answer;
    answer.cluster = KJ_ASSERT_NONNULL(c_.state.cluster()).uuid;
    if (known == nullptr) {
      answer.err = Errno::REFUSED;
      answer.why =
          "the name server refused the record of this daemon: too many daemons, or "
          "text that is too long";
    } else {
      auto node = pending.node;
      node.id = known->id;
      node.role = known->role;
      node.setAside = known->setAside;
      node.storageClass = c_.classToRecord(known->storageClass, node.storageClass);
      node.online = true;
      if (node != *known) {
        answer.err = co_await c_.putNode(node);
        c_.publisher.refresh();
      }
      if (answer.err == Errno::OK) {
        answer.id = node.id;
        answer.registration = c_.registry.admit(node.id, pending.space, kj::mv(pending.control));
        noteDisk(node.id, pending.disk);
        c_.registry.liveness(node.id).reportedClass = pending.node.storageClass;
        KJ_LOG(INFO, "a storage daemon has registered", node.name, addressText(node),
               node.incarnation);
      } else {
        answer.why = "the name server refused the record of this daemon";
      }
    }
    auto records = pending.disk.untouched ? c_.view.chains.size() : c_.view.nodes.size();
    pending.done->fulfill(kj::mv(answer));
    queue_.pop_front();
    c_.publisher.trigger.schedule();  // it is alive now
    co_await c_.budget.spend(records / kRecordsPerMove);
  }
}

void StoreAdmission::noteDisk(NodeId node, const DiskReport& disk) {
  auto& store = c_.registry.liveness(node);
  store.canCompare = true;
  store.counting = true;
  store.bad = disk.bad;
  store.badSinceMs = store.lastBeatMs;
  store.noteFragments(disk.fragments);
  if (!disk.untouched && !disk.isBeforeLeap) return;
  auto& chains = disk.untouched ? store.untouched : store.awaitsNobodyIn;
  for (auto& chain : chainsWaitingFor(c_.view, node)) chains.insert(chain.id);
}

void StoreAdmission::acceptOlderDisk(NodeId node) {
  for (auto& pending : queue_) {
    if (pending.node.uuid == c_.view.nodes.at(node).uuid) pending.olderDisk = false;
  }
  if (c_.registry.hasOlderDisk(c_.registry.liveness(node))) c_.registry.expectRegistration(node);
}

void StoreAdmission::abort() {
  for (auto& pending : queue_) {
    pending.done->reject(
        KJ_EXCEPTION(DISCONNECTED, "the registration could not be written; register again"));
  }
  queue_.clear();
}

}  // namespace dfs
