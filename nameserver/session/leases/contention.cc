#include "nameserver/session/leases/contention.h"

#include <utility>

namespace dfs {
namespace {

constexpr uint64_t kContendedMs = 30'000;  // after a recall
constexpr uint32_t kRefusalsMax = 16;      // in a row; they cost more than a recall

}  // namespace

void Contention::used(InodeId ino, SessionId session) {
  auto found = contended_.find(ino);
  if (found == contended_.end()) return;
  if (std::exchange(found->second.lastUser, session) != session) found->second.refusals = 0;
}

void Contention::changed(InodeId ino, SessionId session) {
  used(ino, session);
  auto found = contended_.find(ino);
  if (found != contended_.end() && found->second.refusals < kRefusalsMax) ++found->second.refusals;
}

bool Contention::mayOffer(InodeId ino, SessionId session) {
  used(ino, session);
  auto found = contended_.find(ino);
  if (found == contended_.end()) return true;
  if (++found->second.refusals <= kRefusalsMax) return false;
  found->second.refusals = 0;
  return true;
}

void Contention::expire(uint64_t nowMs) {
  std::erase_if(contended_, [nowMs](auto& one) {
    return one.first != kRootInode && nowMs > one.second.recalledMs + kContendedMs;
  });
}

}  // namespace dfs
