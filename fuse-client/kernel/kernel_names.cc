#include "fuse-client/kernel/kernel_names.h"

#include <kj/vector.h>

#include <algorithm>
#include <map>

namespace dfs {

uint64_t KernelNames::give(const Name& name, InodeId ino, bool mayEnd, uint64_t rightEndsMs) {
  auto now = clock_.bootMs();
  auto pauses = [&](InodeId one) {
    auto found = given_.find(one.value);
    return found != given_.end() && now < found->second.pausesUntilMs;
  };
  if (now + kOverMs > rightEndsMs || now < pausesUntilMs_ || pauses(name.directory) || pauses(ino)) return 0;
  bool isLong = mayEnd && now >= onlyShortUntilMs_ && end_ != nullptr && names_ < kNamesMax &&
                now + kLongMs + kLateMs <= rightEndsMs;
  for (auto one : {name.directory, ino}) {
    if (!one) continue;
    if (isLong) keep(one, name, now);
    if (!isLong) given_[one.value].shortUntilMs = now + kOverMs;
  }
  return isLong ? kLongMs : kShortMs;
}

void KernelNames::keep(InodeId ino, const Name& name, uint64_t nowMs) {
  auto& given = given_[ino.value];
  if (nowMs >= given.sinceMs + kLongMs + kLateMs) {
    names_ -= given.before.size();
    given.before = std::exchange(given.names, {});
    given.sinceMs = nowMs;
  }
  names_ += given.names.insert(name).second;
  given.longUntilMs = nowMs + kLongMs + kOverMs;
}

void KernelNames::forget(Given& given) {
  names_ -= given.names.size() + given.before.size();
  given = {0, 0, given.pausesUntilMs, given.pauseMs, 0, {}, {}};
}

void KernelNames::written(int32_t tid) {
  auto now = clock_.bootMs();
  if (given_.size() >= sweepAt_) {
    std::erase_if(given_, [this, now](auto& one) {
      auto& given = one.second;
      bool over = std::max({given.shortUntilMs, given.longUntilMs, given.pausesUntilMs + given.pauseMs}) <= now;
      if (over) names_ -= given.names.size() + given.before.size();
      return over;
    });
    sweepAt_ = kj::max(size_t(1024), given_.size() * 2);
  }
  threads_.answered(tid);
}

void KernelNames::moved(InodeId from, const Name& to, kj::Maybe<InodeId> ino) {
  auto now = clock_.bootMs();
  auto source = given_.find(from.value);
  uint64_t shortUntilMs = source == given_.end() ? 0 : source->second.shortUntilMs;
  uint64_t longUntilMs = source == given_.end() ? 0 : source->second.longUntilMs;
  if (now < shortUntilMs) {
    auto& there = given_[to.directory.value];
    there.shortUntilMs = kj::max(there.shortUntilMs, shortUntilMs);
  }
  // What is being ended under its old name escapes that.
  if (end_ == nullptr || (now >= longUntilMs && ending_.empty())) return;
  KJ_IF_MAYBE(known, ino) {
    keep(to.directory, to, now);
    keep(*known, to, now);
  } else {
    Given one;
    one.names.insert(to);
    one.longUntilMs = now + kLongMs + kOverMs;
    begin(kj::mv(one));
  }
}

void KernelNames::drop(InodeId ino) {
  auto found = given_.find(ino.value);
  auto now = clock_.bootMs();
  if (found == given_.end() || now >= kj::max(found->second.shortUntilMs, found->second.longUntilMs)) return;
  bool waits = now < found->second.shortUntilMs;
  if (waits && ending_.empty()) {
    if (now < lastWaitMs_ + kOftenMs) pausesUntilMs_ = now + kPauseMs;
    lastWaitMs_ = now;
  }
  auto& given = found->second;
  bool again = now < given.pausesUntilMs + given.pauseMs;
  given.pauseMs = again ? kj::min(2 * given.pauseMs, kPauseMsMax) : kPauseMs;
  given.pausesUntilMs = now + given.pauseMs;
  begin(given, true);
  forget(given);
}

void KernelNames::dropAll() {
  std::set<uint64_t> all;  // in an order that a seed repeats
  for (auto& one : given_) all.insert(one.first);
  for (auto ino : all) begin(kj::mv(given_[ino]));
  given_.clear();
  names_ = 0;
}

void KernelNames::suspend() {
  pausesUntilMs_ = clock_.bootMs() + kPauseMs;
  dropAll();
}

void KernelNames::begin(Given given, bool contended) {
  if (clock_.bootMs() >= kj::max(given.shortUntilMs, given.longUntilMs)) return;
  ending_.insert(++drops_);
  tasks_.add(end(kj::mv(given), drops_, contended));
}

Task<void> KernelNames::end(Given given, uint64_t number, bool contended) {
  KJ_DEFER({
    ending_.erase(number);
    if (!gone_) over_.wake();  // who is woken would find nothing here any more
  });
  auto wait = [this](uint64_t untilMs) {
    auto now = clock_.bootMs();
    return clock_.sleep(kj::max(untilMs, now) - now);
  };
  bool some = co_await threads_.allRan();
  auto ran = clock_.bootMs();
  uint64_t shortUntilMs = kj::max(given.shortUntilMs, threads_.unseenMs() + kOverMs);
  if (some) {
    shortUntilMs = kj::max(shortUntilMs, ran + kTakenMs);
    given.longUntilMs = kj::max(given.longUntilMs, ran + kLongMs + kOverMs);
  }
  if (ran < shortUntilMs) co_await wait(shortUntilMs);
  if (clock_.bootMs() >= given.longUntilMs) co_return;
  // It may hang behind a call in that directory that waits for the change for which this is; but a timeout ends by itself.
  auto blocked = wait(clock_.bootMs() + kBlockedMs)
                     .then([this, contended]() {
                       if (contended) onlyShortUntilMs_ = clock_.bootMs() + kOnlyShortMs;
                     })
                     .eagerlyEvaluate(nullptr);
  co_await endNow(given).exclusiveJoin(wait(given.longUntilMs));
}

kj::Promise<void> KernelNames::endNow(const Given& given) {
  std::map<InodeId, std::vector<std::string>> byDirectory;
  for (auto& one : given.names) byDirectory[one.directory].push_back(one.name);
  for (auto& one : given.before) {
    if (given.names.count(one) == 0) byDirectory[one.directory].push_back(one.name);
  }
  kj::Vector<kj::Promise<void>> ends;
  for (auto& [directory, names] : byDirectory) ends.add(KJ_ASSERT_NONNULL(end_)(directory, kj::mv(names)));
  return kj::joinPromises(ends.releaseAsArray());
}

kj::Promise<void> KernelNames::overUpTo(uint64_t number) {
  if (ending_.empty() || *ending_.begin() > number) return kj::READY_NOW;
  return over_.next().then([this, number]() { return overUpTo(number); });
}

}  // namespace dfs
