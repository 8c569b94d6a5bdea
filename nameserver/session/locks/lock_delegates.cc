#include "nameserver/session/locks/lock_delegates.h"

namespace dfs {
namespace {

constexpr uint64_t kNotDelegatedMs = 30'000;  // after a recall

}  // namespace

bool LockDelegates::add(InodeId ino, SessionId session) {
  if (auto delegate = of(ino)) return delegate == session;
  if (wantedAtMs_.contains(ino) || counts_[session] == kDelegationsPerSessionMax) return false;
  delegates_[ino] = session;
  ++counts_[session];
  return true;
}

void LockDelegates::remove(InodeId ino) {
  auto gone = delegates_.extract(ino);
  if (gone.empty()) return;
  if (--counts_[gone.mapped()] == 0) counts_.erase(gone.mapped());
  removed_.wake();
}

SessionId LockDelegates::of(InodeId ino) const {
  auto found = delegates_.find(ino);
  return found == delegates_.end() ? SessionId() : found->second;
}

std::vector<InodeId> LockDelegates::files(SessionId session) const {
  std::vector<InodeId> all;
  for (auto [ino, delegate] : delegates_) {
    if (!session || delegate == session) all.push_back(ino);
  }
  return all;
}

void LockDelegates::tick(uint64_t nowMs) {
  std::erase_if(wantedAtMs_, [nowMs](auto& one) { return nowMs > one.second + kNotDelegatedMs; });
}

}  // namespace dfs
