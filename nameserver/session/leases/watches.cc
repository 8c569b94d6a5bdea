#include "nameserver/session/leases/watches.h"

#include "common/base/limits.h"
#include "common/base/oldest.h"

#include <kj/debug.h>

#include <algorithm>
#include <utility>

namespace dfs {
namespace {

constexpr size_t kWatchesEvicted = kWatchesMax / 16;  // at once

}  // namespace

Watches::Change::~Change() noexcept(false) {
  for (auto& one : what_) {
    auto found = watches_.changing_.find(one.ino.value);
    if (--found->second == 0) watches_.changing_.erase(found);
    if (reader_) watches_.accessing_.erase(watches_.accessing_.find({one.ino, reader_}));
  }
}

Watches::Watcher* Watches::find(SessionId id) {
  auto found = watchers_.find(id);
  return found == watchers_.end() ? nullptr : found->second.get();
}

bool Watches::overtaken(SessionId id, uint64_t remembers) {
  auto watcher = find(id);
  return watcher != nullptr && remembers != 0 && remembers <= watcher->remembers;
}

void Watches::attached(SessionId id, uint64_t remembers, bool dropsNames) {
  auto& own = watchers_[id];
  if (own.get() == nullptr) own = kj::refcounted<Watcher>();
  auto& watcher = *own;
  beginAnew(id, watcher);
  watcher.remembers = remembers;
  watcher.dropsNames = dropsNames;
  watcher.untilMs = env_.clock.bootMs() + kMemoryPeriodMs;
}

void Watches::beginAnew(SessionId id, Watcher& watcher) {
  forgetAll(id, watcher);
  watcher.full = false;
  watcher.attaches += 1;
  watcher.count = watcher.lastDrop = 0;
  watcher.untilMs = 0;
  watcher.attachedAgain.wake();
}

void Watches::renewed(SessionId id) {
  auto watcher = find(id);
  if (watcher != nullptr) watcher->untilMs = env_.clock.bootMs() + kMemoryPeriodMs;
}

void Watches::ended(SessionId id, bool clean) {
  auto watcher = find(id);
  if (watcher == nullptr) return;
  watcher->ended = true;
  if (clean) beginAnew(id, *watcher);
}

void Watches::died(SessionId id) {
  auto watcher = find(id);
  if (watcher == nullptr) return;
  watcher->untilMs = kj::min(watcher->untilMs, env_.clock.bootMs() + kKernelMs);
  auto over = env_.clock.timer().afterDelay(kKernelMs * kj::MILLISECONDS);
  tasks_.add(over.then([who = kj::addRef(*watcher)]() mutable { who->attachedAgain.wake(); }));
}

void Watches::tick() {
  auto now = env_.clock.bootMs();
  for (auto i = watchers_.begin(); i != watchers_.end();) {
    if (i->second->ended && now >= i->second->untilMs) {
      forgetAll(i->first, *i->second);
      i = watchers_.erase(i);
    } else {
      ++i;
    }
  }
}

bool Watches::isChangingFor(SessionId id, InodeId ino) const {
  auto found = changing_.find(ino.value);
  return found != changing_.end() && found->second > accessing_.count({ino, id});
}

bool Watches::mayKeep(SessionId id, InodeId ino) {
  auto watcher = find(id);
  if (watcher == nullptr || !watcher->remembers || watcher->full) return false;
  if (isChangingFor(id, ino) || watcher->evicting.contains(ino.value)) return false;
  if (!watcher->inodes.insert_or_assign(ino.value, ++uses_).second) return true;
  told_[ino.value].push_back(id);
  if (watcher->inodes.size() >= kWatchesMax) {
    watcher->full = true;
    tasks_.add(drop(id, {}));
  } else if (watcher->inodes.size() >= kWatchesMax - kWatchesEvicted && watcher->evicting.empty()) {
    tasks_.add(evictOldest(id));
  }
  return true;
}

Task<void> Watches::evictOldest(SessionId id) {
  auto watcher = kj::addRef(*find(id));
  auto oldest = oldestKeys(watcher->inodes, kWatchesEvicted, [](uint64_t use) { return use; });
  watcher->evicting.insert(oldest.begin(), oldest.end());
  KJ_DEFER(watcher->evicting.clear());
  Drop what{std::vector<InodeId>(oldest.begin(), oldest.end())};
  co_await drop(id, kj::mv(what));
}

bool Watches::watchedBy(SessionId id, InodeId ino) {
  auto* watcher = find(id);
  return watcher != nullptr && watcher->inodes.contains(ino.value);
}

bool Watches::watchedByOther(SessionId id, InodeId ino) {
  auto found = told_.find(ino.value);
  if (found == told_.end()) return false;
  return std::any_of(found->second.begin(), found->second.end(),
                     [id](SessionId one) { return one != id; });
}

uint64_t Watches::count(SessionId id) {
  auto watcher = find(id);
  return watcher == nullptr ? 0 : watcher->count;
}

uint64_t Watches::lastDrop(SessionId id) {
  auto watcher = find(id);
  return watcher == nullptr ? 0 : watcher->lastDrop;
}

kj::Own<Watches::Change> Watches::begin(std::vector<Touched> what, SessionId by,
                                        std::vector<InodeId> forgot) {
  // First nobody may keep it any more; then those who do are counted.
  for (auto& one : what) changing_[one.ino.value] += 1;
  auto change = kj::heap<Change>(*this, kj::mv(what));
  auto own = find(by);
  if (own != nullptr) change->count_ = ++own->count;
  std::map<SessionId, Drop> concerned;
  for (auto& one : change->what_) {
    auto told = told_.find(one.ino.value);
    if (told == told_.end()) continue;
    bool unexpected = one.named && std::find(forgot.begin(), forgot.end(), one.ino) == forgot.end();
    for (auto id : told->second) {
      if (id == by && !unexpected) continue;
      if (!one.name.empty() && find(id)->dropsNames) {
        concerned[id].entries.push_back(one);
      } else {
        concerned[id].inos.push_back(one.ino);
      }
    }
  }
  if (concerned.empty()) return change;
  auto drops = kj::heapArrayBuilder<kj::Promise<void>>(concerned.size());
  for (auto& [id, list] : concerned) drops.add(drop(id, kj::mv(list)));
  change->forgotten_ = kj::joinPromises(drops.finish());
  change->waits_ = true;
  return change;
}

kj::Own<Watches::Change> Watches::beginAccesses(std::vector<Touched> what, SessionId by) {
  auto change = begin(kj::mv(what), by);
  change->reader_ = by;
  for (auto& one : change->what_) accessing_.emplace(one.ino, by);
  return change;
}

uint64_t Watches::accessesApplied(SessionId by) {
  auto* watcher = find(by);
  return watcher == nullptr ? 0 : ++watcher->count;
}

Task<void> Watches::drop(SessionId id, Drop what) {
  auto watcher = kj::addRef(*find(id));
  auto attach = watcher->attaches;
  auto until = watcher->untilMs;  // a renewal from now on is of use only to who has handled this
  watcher->lastDrop = ++watcher->count;
  bool answers = false;
  auto unwatched = what.inos;
  auto sent = send_(id, watcher->count, what).catch_([](kj::Exception&&) -> kj::Promise<Dropped> {
    return kj::NEVER_DONE;
  });
  auto answered = sent.then([&](const Dropped& dropped) {
    answers = true;
    // Only these are sure not to have been cached anew meanwhile.
    for (auto& entry : what.entries) {
      if (std::ranges::count(dropped, entry.ino) != 0) unwatched.push_back(entry.ino);
    }
  });
  auto now = env_.clock.bootMs();
  auto over = env_.clock.timer().afterDelay((until > now ? until - now : 0) * kj::MILLISECONDS);
  auto any = answered.exclusiveJoin(kj::mv(over)).exclusiveJoin(watcher->attachedAgain.next());
  co_await kj::mv(any);
  if (watcher->attaches != attach || find(id) == nullptr) co_return;  // or tick() was first
  for (auto ino : unwatched) {
    if (watcher->inodes.erase(ino.value) != 0) remove(id, ino.value);
  }
  if (!answers && !what.isOfEverything() && !watcher->full) {
    // It is told once more, of everything, and then nothing before it remembers something again. What else it remembers it may still
    // tell: a renewal from before this drop may have been answered after it.
    watcher->full = true;
    tasks_.add(drop(id, {}));
  }
  if (what.isOfEverything()) {
    forgetAll(id, *watcher);
    watcher->full = false;
  }
}

void Watches::remove(SessionId id, uint64_t ino) {
  auto found = told_.find(ino);
  auto& sessions = found->second;
  sessions.erase(std::find(sessions.begin(), sessions.end(), id));
  if (sessions.empty()) told_.erase(found);
}

void Watches::forgetAll(SessionId id, Watcher& watcher) {
  for (auto& [ino, use] : std::exchange(watcher.inodes, {})) remove(id, ino);
}

}  // namespace dfs
