#include "nameserver/session/quotas/quota_admission.h"

#include "common/cluster/versions.h"
#include "nameserver/meta/operations.h"
#include "nameserver/meta/snapshots/snapshot_holds.h"

namespace dfs {
namespace {

// Not longer: a waiting command holds up its client's request window, and so the commits that it
// may be waiting for.
constexpr uint64_t kRoomWaitMs = 2'000;
constexpr uint64_t kRoomPollMs = 20;
constexpr uint64_t kRemovalsRecalledEveryMs = 1'000;
constexpr uint64_t kLargeXattrBytes = 4096;
constexpr uint64_t kOrphanSlackBytes = 8U << 20;

InodeId namedBy(Queries& queries, uint64_t parent, Bytes name) {
  auto found = queries.lookup(InodeId(parent), name);
  return found.ok() && meta::lastName(name) == meta::LastName::NORMAL ? found->ino : InodeId();
}

uint64_t bytesPublished(meta::Store& store, schema::Publish::Reader publish) {
  uint64_t bytes = 0;
  auto file = store.inode(InodeId(publish.getIno())).orDefault({});
  for (auto row : publish.getRows()) {
    auto old = store.row(InodeId(publish.getIno()), row.getIndex()).orDefault(meta::RowRecord());
    auto allocated = meta::publishedHoles(store, file, publish, row).allocated(row.getEnd());
    bytes += allocated - kj::min(allocated, old.allocated());
  }
  return bytes;
}

uint64_t orphanExtraBytes(meta::Store& store, InodeId quota) {
  uint64_t bytes = 0;
  for (auto ino : store.keysAbove(meta::Table::ORPHAN, 0, kInodesPerReapMax)) {
    auto extraBytes = meta::extraBytesOf(store, InodeId(ino));
    if (extraBytes != 0 && meta::nearestQuota(store, InodeId(ino)) == quota) bytes += extraBytes;
  }
  return bytes;
}

uint64_t bytesCloned(const meta::Inode& to, schema::Clone::Reader clone) {
  // At most: holes take nothing.
  auto start = clone.getToFirst() * to.blockBytes;
  return kj::min(clone.getCount() * to.blockBytes, kj::max(clone.getSize(), start) - start);
}

bool isPartOfRestore(meta::Store store, schema::Clone::Reader clone) {
  return clone.getSnapshot() != 0 && !meta::pinsOn(store, clone.getSnapshot()).empty();
}

}  // namespace

bool QuotaAdmission::anyQuotas() {
  auto store = queries_.store();
  return meta::hasQuotas(store);
}

InodeId QuotaAdmission::quotaOf(InodeId ino) {
  auto store = queries_.store();
  return meta::nearestQuota(store, ino);
}

QuotaLedger::Chain QuotaAdmission::quotasOf(InodeId from, InodeId to) {
  auto store = queries_.store();
  return meta::quotasEntered(store, from, to);
}

bool QuotaAdmission::forbidsFilling(InodeId file) {
  auto store = queries_.store();
  auto inode = store.inode(file).orDefault({});
  if (inode.kind != schema::Kind::FILE || inode.allocated >= inode.size) return false;
  auto quotas = ledger_.withOpenFiles(quotasOf(InodeId(), file));
  return std::any_of(quotas.begin(), quotas.end(), [](auto& quota) {
    return quota.used.less(quota.ceiling()).bytes > kReservedBytesMax;
  });
}

QuotaAdmission::Growth QuotaAdmission::growthOf(schema::Command::Reader command) {
  auto store = queries_.store();
  auto inodeOf = [&store](uint64_t ino) { return store.inode(InodeId(ino)).orDefault({}); };
  auto what = command.getDo();
  if (what.isCreate()) return {{}, InodeId(what.getCreate().getParent()), {0, 1}};
  if (what.isPublish())
    return {{}, InodeId(what.getPublish().getIno()), {bytesPublished(store, what.getPublish())}};
  if (what.isClone()) {
    auto to = inodeOf(what.getClone().getTo());
    return {{}, to.ino, {bytesCloned(to, what.getClone())}};
  }
  if (what.isLink()) {
    auto file = inodeOf(what.getLink().getIno());
    if (file.nlink == 0) return {{}, InodeId(what.getLink().getParent()), {file.allocated, 1}};
  }
  if (!what.isRename()) return {};
  auto r = what.getRename();
  auto moved = inodeOf(namedBy(queries_, r.getFromParent(), r.getFromName()).value);
  return {InodeId(r.getFromParent()), InodeId(r.getToParent()),
          meta::totalsWith(store, moved).usage};
}

std::vector<InodeId> QuotaAdmission::crossing(schema::Command::Reader command) {
  if (!command.getDo().isRename() || queries_.isAnswered(fromWire(command.getRequest()))) return {};
  auto r = command.getDo().getRename();
  InodeId from(r.getFromParent()), to(r.getToParent());
  if (from == to) return {};
  std::vector<InodeId> moved{namedBy(queries_, r.getFromParent(), r.getFromName())};
  if (r.getExchange()) moved.push_back(namedBy(queries_, r.getToParent(), r.getToName()));
  std::erase(moved, InodeId());
  if (quotaOf(from) != quotaOf(to)) return moved;
  auto store = queries_.store();
  std::erase_if(moved, [&](InodeId ino) {
    return !meta::changesOwnQuota(store, store.inode(ino).orDefault({}), from, to);
  });
  return moved;
}

InodeId QuotaAdmission::linkedAcross(schema::Command::Reader command) {
  if (!command.getDo().isLink()) return {};
  auto link = command.getDo().getLink();
  InodeId ino(link.getIno());
  bool crosses = queries_.isOrphan(ino) && quotaOf(ino) != quotaOf(InodeId(link.getParent()));
  return crosses ? ino : InodeId();
}

Task<Errno> QuotaAdmission::checkClone(schema::Command::Reader command) {
  for (auto untilMs = env_.clock.bootMs() + kRoomWaitMs;;) {
    auto growth = growthOf(command);
    auto quotas = quotasOf(growth.from, growth.to);
    auto room = roomIn(quotas).bytes;
    // If that estimate exceeds the room, the state machine decides by the exact size.
    auto needed = growth.amount.bytes <= room ? growth.amount.bytes : uint64_t{room != 0};
    // A rollback must be able to put back the open files that it has removed.
    if (isPartOfRestore(queries_.store(), command.getDo().getClone())) {
      for (auto& quota : quotas) quota.limit.bytes *= 2;
    }
    if (needed <= roomIn(ledger_.withOpenFiles(quotas)).bytes ||
        queries_.isAnswered(fromWire(command.getRequest())))
      co_return Errno::OK;
    if (env_.clock.bootMs() >= untilMs) co_return Errno::QUOTA;
    co_await env_.clock.sleep(kRoomPollMs);
  }
}

InodeId QuotaAdmission::quotaExceededBy(schema::Setxattr::Reader set) {
  auto store = queries_.store();
  auto inode = store.inode(InodeId(set.getIno())).orDefault({});
  auto name = meta::textOf(set.getName());
  if (set.getRemove() || !inode.ino) return {};
  if (name == kAccessAclName) {
    auto acl = Acl::parse(set.getValue());
    if (!acl.ok() || acl->empty() || acl->minimal()) return {};
  }
  auto growth = meta::xattrGrowth(store, inode.ino, name, set.getValue().size());
  auto quotas = quotasOf(InodeId(), inode.directory() ? inode.parent : inode.ino);
  for (auto& quota : ledger_.withOpenFiles(quotas)) {
    if (!quota.fitsMetadata(growth)) return quota.directory;
    // It takes seconds until a deleted file is either pinned or freed.
    if (growth >= kLargeXattrBytes && quota.metadataLimitBytes != 0 &&
        orphanExtraBytes(store, quotas[0].directory) > quota.metadataLimitBytes + kOrphanSlackBytes)
      return quota.directory;
  }
  return {};
}

Task<Errno> QuotaAdmission::checkSetxattr(SessionId session, schema::Command::Reader command) {
  auto set = command.getDo().getSetxattr();
  auto full = quotaExceededBy(set);
  if (!full) co_return Errno::OK;
  auto untilMs = env_.clock.bootMs() + kRoomWaitMs;
  auto late = env_.clock.sleep(kRoomWaitMs);
  co_await barrier_.recallDirectories(full, session).exclusiveJoin(kj::mv(late));
  while (quotaExceededBy(set) && !queries_.isAnswered(fromWire(command.getRequest()))) {
    if (env_.clock.bootMs() >= untilMs || queries_.counts().orphans == 0) co_return Errno::QUOTA;
    co_await env_.clock.sleep(kRoomPollMs);
  }
  co_return Errno::OK;
}

Task<void> QuotaAdmission::makeRoom(SessionId session, schema::Command::Reader command) {
  auto growth = growthOf(command);
  co_await awaitRemovals(session, quotasOf(growth.from, growth.to), growth.amount);
  if (roomIn(quotasOf(growth.from, growth.to)).covers(growth.amount))
    co_await awaitReservations(growth.from, growth.to, growth.amount);
}

kj::Promise<void> QuotaAdmission::awaitRemovals(SessionId session, const QuotaLedger::Chain& quotas,
                                                Usage needed) {
  InodeId full;
  for (auto& quota : quotas) full = quota.room().covers(needed) ? full : quota.directory;
  if (!full) return kj::READY_NOW;
  auto now = env_.clock.bootMs();
  std::erase_if(recalledMs_,
                [now](auto& one) { return now >= one.second + kRemovalsRecalledEveryMs; });
  if (!recalledMs_.emplace(full, now).second) return kj::READY_NOW;
  return barrier_.recallDirectories(full, session).exclusiveJoin(env_.clock.sleep(kRoomWaitMs));
}

Task<void> QuotaAdmission::awaitReservations(InodeId from, InodeId to, Usage needed) {
  auto untilMs = env_.clock.bootMs() + kRoomWaitMs;
  while (env_.clock.bootMs() < untilMs && ledger_.reclaim(quotasOf(from, to), needed))
    co_await env_.clock.sleep(kRoomPollMs);
}

Task<void> QuotaAdmission::reopenAfterMove(InodeId moved, kj::Own<LeaseBarrier::Closure> closure) {
  if (moved != kRootInode && ledger_.noteMoved(moved))
    co_await awaitReservations(InodeId(), moved, {1, 1});
  closure = nullptr;
}

bool QuotaAdmission::exceedsMetadataLimit(schema::Command::Reader command) {
  auto what = command.getDo();
  bool exceeds = what.isSetxattr() && quotaExceededBy(what.getSetxattr());
  if (what.isLink() && !queries_.isOrphan(InodeId(what.getLink().getIno()))) {
    for (auto& quota : quotasOf(InodeId(), InodeId(what.getLink().getParent())))
      exceeds = exceeds || !quota.fitsMetadata(meta::kNameCostBytes);
  }
  return exceeds && !queries_.isAnswered(fromWire(command.getRequest()));
}

bool QuotaAdmission::isExempt(schema::Command::Reader command) {
  return command.getDo().isPublish() || command.getCredentials().getAcknowledged();
}

Outcome<std::vector<kj::Own<QuotaAdmission::InFlight>>> QuotaAdmission::overdraw(
    const MachineId& machine, size_t sessions, schema::Command::Reader command) {
  auto growth = growthOf(command);
  // No client acknowledges a stored attribute or a further name before the name server does.
  if (exceedsMetadataLimit(command)) return Errno::QUOTA;
  if (growth.amount.isZero() || queries_.isAnswered(fromWire(command.getRequest())))
    return std::vector<kj::Own<InFlight>>();
  auto quotas = quotasOf(growth.from, growth.to);
  if (command.getDo().isPublish()) quotas = ledger_.withOpenFiles(kj::mv(quotas));
  return overdraw(machine, sessions, kj::mv(quotas), growth.amount);
}

Outcome<std::vector<kj::Own<QuotaAdmission::InFlight>>> QuotaAdmission::overdrawByCreate(
    const MachineId& machine, size_t sessions, InodeId directory) {
  return overdraw(machine, sessions, quotasOf(InodeId(), directory), {0, 1});
}

Outcome<std::vector<kj::Own<QuotaAdmission::InFlight>>> QuotaAdmission::overdraw(
    const MachineId& machine, size_t sessions, QuotaLedger::Chain quotas, Usage amount) {
  std::vector<kj::Own<InFlight>> admitted;
  Usage allowed{sessions * kReservedBytesMax, sessions * kReservedInodesMax};
  for (auto& quota : quotas) {
    auto& overdraft = overdrafts_[{machine, quota.directory}];
    quota.used = quota.used + overdraft.inFlight;
    if (quota.ceiling().covers(quota.used)) overdraft.spent = {};
    auto spent = overdraft.spent + amount.less(quota.room());
    if (spent != overdraft.spent && !allowed.covers(spent)) return Errno::QUOTA;
    overdraft.spent = spent;
    admitted.push_back(kj::heap<InFlight>(overdraft.inFlight, amount));
  }
  return kj::mv(admitted);
}

}  // namespace dfs
