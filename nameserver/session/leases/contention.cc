#include "nameserver/session/leases/contention.h"

#include <algorithm>
#include <utility>

namespace dfs {
namespace {

constexpr uint64_t kContendedMs = 30'000;   // after a recall
constexpr uint32_t kRefusalsMax = 16;       // in a row; they cost more than a recall
constexpr uint64_t kRemovalEndsMs = 2'000;  // after its last name

}  // namespace

void Contention::recalled(InodeId ino, SessionId holder, uint64_t nowMs) {
  contended_[ino] = {.recalledMs = nowMs, .lastUse = ++uses_};
  removals_.erase(holder);
}

void Contention::used(InodeId ino, SessionId session) {
  auto found = contended_.find(ino);
  if (found == contended_.end()) return;
  auto& inode = found->second;
  if (std::exchange(inode.lastUser, session) != session) {
    inode.refusals = 0;
    inode.lastUseByOther = inode.lastUse;
  }
  inode.lastUse = ++uses_;
}

void Contention::changed(InodeId ino, SessionId session) {
  used(ino, session);
  auto found = contended_.find(ino);
  if (found != contended_.end() && found->second.refusals < kRefusalsMax) ++found->second.refusals;
}

bool Contention::mayOffer(InodeId ino, SessionId session) {
  used(ino, session);
  if (!isContended(ino, session)) return true;
  auto& refusals = contended_.at(ino).refusals;
  if (++refusals <= kRefusalsMax) return false;
  refusals = 0;
  return true;
}

bool Contention::isContended(InodeId ino, SessionId session) const {
  return contended_.contains(ino) && !mayPreempt(ino, session);
}

void Contention::removed(SessionId session, bool wasHindered, uint64_t nowMs) {
  if (!wasHindered && !removals_.contains(session)) return;
  auto& removal = removals_.try_emplace(session, Removal{.began = uses_}).first->second;
  removal.hindered = std::min(removal.hindered + (wasHindered ? 1 : 0), kRefusalsMax);
  removal.lastMs = nowMs;
}

bool Contention::isRemovingTree(SessionId session) const {
  auto removal = removals_.find(session);
  return removal != removals_.end() && removal->second.hindered == kRefusalsMax;
}

bool Contention::mayPreempt(InodeId ino, SessionId session) const {
  if (ino == kRootInode || !isRemovingTree(session)) return false;
  auto found = contended_.find(ino);
  if (found == contended_.end()) return true;
  const auto& inode = found->second;
  if (inode.lastUser == session && inode.refusals == kRefusalsMax) return true;
  return (inode.lastUser == session ? inode.lastUseByOther : inode.lastUse) <=
         removals_.at(session).began;
}

void Contention::expire(uint64_t nowMs) {
  std::erase_if(contended_, [nowMs](auto& one) {
    return one.first != kRootInode && nowMs > one.second.recalledMs + kContendedMs;
  });
  std::erase_if(removals_,
                [nowMs](auto& one) { return nowMs > one.second.lastMs + kRemovalEndsMs; });
}

}  // namespace dfs
