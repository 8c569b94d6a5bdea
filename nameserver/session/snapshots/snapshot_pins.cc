#include "nameserver/session/snapshots/snapshot_pins.h"

#include "common/base/limits.h"
#include "nameserver/meta/snapshots/snapshot_queries.h"

#include <algorithm>

namespace dfs {
namespace {

// How long a pin lasts without a renewal.
constexpr uint64_t kPinDisconnectedMs = 20'000;
constexpr uint64_t kPinInheritedMs = 45'000;  // as long as a command looks for a new leader
constexpr uint64_t kPinConnectedMs = 3'600'000;
static_assert(kPinDisconnectedMs > 4 * kSnapshotPinRenewMs);

class PinHandleServer final : public schema::PinHandle::Server {
 public:
  explicit PinHandleServer(kj::Own<kj::Refcounted> count) : count_(kj::mv(count)) {}

 private:
  kj::Own<kj::Refcounted> count_;
};

void describePin(meta::PinId id, schema::SnapshotChange::Pin::Builder to) {
  to.setSnapshot(id.first);
  to.setToken(id.second);
}

}  // namespace

bool SnapshotPins::hasRoomFor(meta::SnapshotOwner user) const {
  if (user.admin) return leases_.size() < kSnapshotPinsMax;
  auto own = std::ranges::count_if(leases_, [user](auto& one) {
    return !one.second.user.admin && one.second.user.uid == user.uid;
  });
  return own < kSnapshotPinsPerUserMax && leases_.size() < kSnapshotPinsMax / 2;
}

Task<Errno> SnapshotPins::pin(TreeClient client,
                              schema::Session::ChangeSnapshotsParams::Reader params,
                              schema::Session::ChangeSnapshotsResults::Builder results) {
  auto wanted = params.getChange();
  meta::PinId id(wanted.getPin().getSnapshot(), wanted.getPin().getToken());
  meta::SnapshotOwner user{params.getCredentials().getUid(),
                           requests_.isAdministrator(client, params.getCredentials())};
  auto store = queries_.store();
  auto snapshot = meta::findSnapshot(store, id.first);
  if (!snapshot) co_return Errno::NO_ENT;
  auto seen =
      queries_.snapshots(client.restrictions).lookup(id.first, InodeId(wanted.getDirectory()), {});
  if (!seen.ok()) co_return seen.err();
  if (!leases_.contains(id) && !hasRoomFor(user)) co_return Errno::OVERFLOW;

  auto& lease = leases_[id];
  lease.user = user;
  lease.renewedMs = env_.clock.bootMs();
  lease.expiresMs = lease.renewedMs + kPinDisconnectedMs;
  results.setPin(kj::heap<PinHandleServer>(kj::addRef(*lease.handles)));
  toWire(snapshot->created, results.initCreated().initCreated());
  if (meta::hasPin(store, id)) co_return Errno::OK;
  auto command = stamper_.own();
  auto root = command->getRoot<schema::Command>();
  root.initCredentials().setUid(user.uid);
  auto change = root.getDo().initChangeSnapshots();
  change.setAdmin(user.admin);
  describePin(id, change.initPin());
  co_return co_await requests_.propose(kj::mv(command));
}

Task<Errno> SnapshotPins::unpin(meta::PinId id) {
  auto store = queries_.store();
  bool known = leases_.erase(id) > 0 || meta::hasPin(store, id);
  if (!known) co_return Errno::OK;
  co_return co_await proposeUnpin(id);
}

Task<void> SnapshotPins::settle() {
  meta::PinId none;
  co_await proposeUnpin(none);
}

Task<Errno> SnapshotPins::proposeUnpin(meta::PinId id) {
  auto command = stamper_.own();
  describePin(id, command->getRoot<schema::Command>().getDo().initChangeSnapshots().initUnpin());
  co_return co_await requests_.propose(kj::mv(command));
}

Task<bool> SnapshotPins::expire() {
  auto store = queries_.store();
  auto nowMs = env_.clock.bootMs();
  // A lease that was never renewed lasts only as long as its record.
  std::erase_if(leases_, [&store](auto& one) {
    return one.second.renewedMs == 0 && !meta::hasPin(store, one.first);
  });
  for (auto& [id, user] : meta::pinsOn(store, 0)) {
    if (!leases_.contains(id)) leases_.emplace(id, Lease{user, 0, nowMs + kPinInheritedMs});
  }
  std::vector<meta::PinId> expired;
  for (auto& [id, lease] : leases_) {
    if (lease.handles->isShared() && nowMs < lease.renewedMs + kPinConnectedMs)
      lease.expiresMs = nowMs + kPinDisconnectedMs;
    if (nowMs >= lease.expiresMs) expired.push_back(id);
  }
  auto ending = kj::heapArrayBuilder<kj::Promise<Errno>>(expired.size());
  for (auto id : expired) ending.add(unpin(id));
  co_await kj::joinPromises(ending.finish());
  co_return false;
}

bool SnapshotPins::isInUse(uint64_t snapshot) {
  auto store = queries_.store();
  return !meta::pinsOn(store, snapshot).empty();
}

}  // namespace dfs
