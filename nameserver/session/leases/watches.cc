#include "nameserver/session/leases/watches.h"

#include "common/base/limits.h"
#include "common/base/oldest.h"

#include <kj/debug.h>

#include <algorithm>
#include <utility>

namespace dfs {
namespace {

constexpr size_t kWatchesEvicted = kWatchesMax / 16;  // at once
constexpr size_t kCachedPerWatch = 4;                 // the others are expected to be files

}  // namespace

Watches::Change::~Change() noexcept(false) {
  if (reader_) return;
  for (auto& one : what_) {
    if (--watches_.changing_.at(one.ino.value) == 0) watches_.changing_.erase(one.ino.value);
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

void Watches::attached(SessionId id, uint64_t remembers, size_t cachedMax) {
  auto& own = watchers_[id];
  if (own.get() == nullptr) own = kj::refcounted<Watcher>();
  auto& watcher = *own;
  beginAnew(id, watcher);
  watcher.remembers = remembers;
  watcher.limit = std::clamp(cachedMax / kCachedPerWatch, kWatchesMax, kLargeCacheWatchesMax);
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
  auto over = env_.clock.sleep(kKernelMs);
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

Watches::Watcher* Watches::findKeeper(SessionId id, InodeId ino) {
  auto watcher = find(id);
  if (watcher == nullptr || !watcher->remembers || watcher->full) return nullptr;
  if (changing_.contains(ino.value) || watcher->evicting.contains(ino.value)) return nullptr;
  return watcher;
}

bool Watches::mayKeep(SessionId id, InodeId ino) {
  auto watcher = findKeeper(id, ino);
  if (watcher != nullptr) add(id, *watcher, ino);
  return watcher != nullptr;
}

bool Watches::mayKeepFile(SessionId id, InodeId file, InodeId directory) {
  auto watcher = findKeeper(id, file);
  if (watcher == nullptr) return false;
  directory = directories_.watchedThrough(id, file, directory);
  // While the directory changes, the file may be one that Change::created() is about to exclude.
  if (!directory || changing_.contains(directory.value)) {
    add(id, *watcher, file);
  } else if (watcher->inodes.erase(file.value) != 0) {
    remove(id, file.value);
  }
  return true;
}

void Watches::watchFilesOf(SessionId id, InodeId directory) {
  auto watcher = findKeeper(id, directory);
  if (watcher == nullptr) return;
  directories_.add(id, directory);
  if (directories_.countOf(id) >= watcher->limit) dropEverything(id, *watcher);
}

void Watches::noteNew(InodeId directory, InodeId file) {
  if (directories_.isWatched(directory)) directories_.exclude(file);
}

void Watches::add(SessionId id, Watcher& watcher, InodeId ino) {
  if (!watcher.inodes.insert_or_assign(ino.value, ++uses_).second) return;
  told_[ino.value].push_back(id);
  if (watcher.inodes.size() >= watcher.limit) {
    dropEverything(id, watcher);
  } else if (watcher.inodes.size() >= watcher.limit - kWatchesEvicted && watcher.evicting.empty()) {
    tasks_.add(evictOldest(id));
  }
}

void Watches::addRecordsFor(InodeId file) {
  auto watchers = directories_.watchersOf(file);
  for (auto id : watchers) add(id, *find(id), file);
  if (!watchers.empty()) directories_.exclude(file);
}

void Watches::dropEverything(SessionId id, Watcher& watcher) {
  if (!std::exchange(watcher.full, true)) tasks_.add(drop(id, {}));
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
  auto isOther = [id](SessionId one) { return one != id; };
  auto found = told_.find(ino.value);
  if (found != told_.end() && std::ranges::any_of(found->second, isOther)) return true;
  return std::ranges::any_of(directories_.watchersOf(ino), isOther);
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
                                        const std::vector<InodeId>& forgot) {
  // First nobody may keep it any more; then those who do are counted.
  for (auto& one : what) {
    changing_[one.ino.value] += 1;
    if (one.name.empty()) addRecordsFor(one.ino);
  }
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
      if (!one.name.empty()) {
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
  auto change = kj::heap<Change>(*this, kj::mv(what));
  change->reader_ = by;
  change->count_ = accessesApplied(by);
  return change;
}

void Watches::announce(const std::vector<AccessTime>& times, SessionId by) {
  std::map<SessionId, std::vector<AccessTime>> concerned;
  for (auto& time : times) {
    auto watchers = directories_.watchersOf(time.ino);
    if (auto told = told_.find(time.ino.value); told != told_.end())
      watchers.insert(watchers.end(), told->second.begin(), told->second.end());
    for (auto id : watchers) {
      if (id != by) concerned[id].push_back(time);
    }
  }
  for (auto& [id, list] : concerned) {
    auto& watcher = *find(id);
    if (watcher.full) continue;
    if (watcher.unansweredTimes >= kWatchesMax) {
      dropEverything(id, watcher);
      continue;
    }
    watcher.unansweredTimes += list.size();
    auto answered = [who = kj::addRef(watcher), count = list.size()]() mutable {
      who->unansweredTimes -= count;
    };
    // Whoever loses its connection empties its cache (M5).
    tasks_.add(attempt(announce_(id, ++watcher.count, list))
                   .ignoreResult()
                   .attach(kj::defer(kj::mv(answered))));
  }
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
  auto over = env_.clock.sleep(until > now ? until - now : 0);
  auto any = answered.exclusiveJoin(kj::mv(over)).exclusiveJoin(watcher->attachedAgain.next());
  co_await kj::mv(any);
  if (watcher->attaches != attach || find(id) == nullptr) co_return;  // or tick() was first
  for (auto ino : unwatched) {
    if (watcher->inodes.erase(ino.value) != 0) remove(id, ino.value);
  }
  if (!answers && !what.isOfEverything()) {
    // It is told once more, of everything, and then nothing before it remembers something again. What else it remembers it may still
    // tell: a renewal from before this drop may have been answered after it.
    dropEverything(id, *watcher);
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
  directories_.removeAll(id);
}

}  // namespace dfs
