#include "nameserver/session/quotas/quota_ledger.h"

#include "common/base/limits.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kTightMs = 500;
constexpr uint64_t kSpareShare = 8;  // of the free room, for a client that may not need it
constexpr uint32_t kReservationPatienceMs = kSessionLeaseMs + kPublishAfterMs;
constexpr uint32_t kOpenFilePatienceMs = 1'000;  // pins outlast a close by up to half a second
constexpr Usage kReservationMax{kReservedBytesMax, kReservedInodesMax};

}  // namespace

Usage roomIn(const QuotaLedger::Chain& quotas) {
  auto room = kUnlimited;
  for (auto& quota : quotas) room = room.atMost(quota.room());
  return room;
}

QuotaLedger::Reply QuotaLedger::reserve(SessionId session, const Request& request) {
  auto store = queries_.store();
  auto committed = meta::quotasOver(store, request.quota);
  auto quotas = withOpenFiles(committed);
  // By the real quota: else a client could hold a reservation for every inode under it.
  set({session, request.quota}, {});
  Key key(session, committed.empty() ? request.quota : committed[0].directory);
  auto held = request.held.atMost(kReservationMax);
  set(key, {held, quotas, clock_.bootMs()});

  Reply reply;
  auto free = kUnlimited;
  bool mayFit = roomIn(quotas).covers(request.needed);
  if (mayFit) reclaim(quotas, request.needed);
  for (auto& quota : quotas) {
    free = free.atMost(quota.room().less(reservedUnder(quota.directory)));
    reply.tight |= tightUntilMs_.contains(quota.directory) || !quota.room().covers(held);
  }
  if (free.covers(request.needed)) {
    auto spare = free.less(request.needed);
    spare = reply.tight ? Usage() : Usage{spare.bytes / kSpareShare, spare.inodes / kSpareShare};
    reply.granted = request.needed + spare.atMost(request.wanted.less(request.needed));
    auto amount = held + reply.granted.atMost(kReservationMax);
    set(key, {amount, kj::mv(quotas), clock_.bootMs()});
  } else if (roomIn(committed).covers(request.needed)) {
    reply.patienceMs = mayFit ? kReservationPatienceMs : kOpenFilePatienceMs;
  }
  return reply;
}

bool QuotaLedger::reclaim(const Chain& quotas, Usage needed) {
  bool any = false;
  for (auto& quota : quotas) {
    auto reserved = reservedUnder(quota.directory);
    if (needed.bytes == 0) reserved.bytes = 0;
    if (needed.inodes == 0) reserved.inodes = 0;
    if (quota.room().less(needed).covers(reserved)) continue;
    tightUntilMs_[quota.directory] = clock_.bootMs() + kTightMs;
    any = true;
  }
  return any;
}

QuotaLedger::Chain QuotaLedger::withOpenFiles(Chain quotas) {
  if (quotas.empty()) return quotas;
  auto store = queries_.store();
  for (auto ino : pins_.all()) {
    auto file = store.inode(ino).orDefault(meta::Inode());
    if (file.nlink != 0) continue;
    auto extraBytes = meta::extraBytesOf(store, ino);
    if (file.allocated == 0 && extraBytes == 0) continue;
    for (auto& charged : meta::quotasOver(store, ino)) {
      for (auto& quota : quotas) {
        if (quota.directory != charged.directory) continue;
        quota.used.bytes += file.allocated;
        quota.metadataBytes += extraBytes;
      }
    }
  }
  return quotas;
}

std::vector<InodeId> QuotaLedger::quotasWithReservations() const {
  std::vector<InodeId> quotas;
  quotas.reserve(reserved_.size());
  for (auto& [quota, amount] : reserved_) quotas.push_back(quota);
  return quotas;
}

bool QuotaLedger::noteMoved(InodeId directory) {
  if (!reserved_.contains(directory)) return false;
  auto store = queries_.store();
  auto over = meta::quotasOver(store, directory);
  for (auto& [key, reservation] : std::map(reservations_)) {
    auto& quotas = reservation.quotas;
    auto moved = std::ranges::find(quotas, directory, &meta::Quota::directory);
    if (moved == quotas.end()) continue;
    quotas.erase(moved, quotas.end());
    quotas.insert(quotas.end(), over.begin(), over.end());
    set(key, kj::mv(reservation));
  }
  return true;
}

Usage QuotaLedger::reservedUnder(InodeId quota) const {
  auto found = reserved_.find(quota);
  return found == reserved_.end() ? Usage() : found->second;
}

void QuotaLedger::set(const Key& key, Reservation reservation) {
  if (auto old = reservations_.extract(key)) {
    for (auto& quota : old.mapped().quotas) {
      auto& sum = reserved_[quota.directory];
      sum = sum.less(old.mapped().amount);
      if (sum.isZero()) reserved_.erase(quota.directory);
    }
  }
  if (reservation.amount.isZero() || reservation.quotas.empty()) return;
  for (auto& quota : reservation.quotas)
    reserved_[quota.directory] = reservedUnder(quota.directory) + reservation.amount;
  reservations_[key] = kj::mv(reservation);
}

template <typename Which> void QuotaLedger::releaseIf(Which which) {
  std::vector<Key> keys;
  for (auto& [key, reservation] : reservations_) {
    if (which(key.first, reservation.heardMs)) keys.push_back(key);
  }
  for (auto& key : keys) set(key, {});
}

void QuotaLedger::sessionFenced(SessionId session, bool) {
  releaseIf([session](SessionId holder, uint64_t) { return holder == session; });
}

void QuotaLedger::tick() {
  auto now = clock_.bootMs();
  releaseIf([now](SessionId, uint64_t heardMs) { return now > heardMs + kSessionLeaseMs; });
  std::erase_if(tightUntilMs_, [now](auto& one) { return now >= one.second; });
}

}  // namespace dfs
