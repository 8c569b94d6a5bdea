#include "storaged/chain/scrub.h"

#include "common/async/retry.h"

#include <algorithm>
#include <cinttypes>
#include <cstdio>

namespace dfs {
namespace {

constexpr const char* kScrubFile = "scrub";
constexpr size_t kScrubFileBytes = 200;
constexpr uint64_t kSaveMs = 60'000;
constexpr uint64_t kRestWhileFullMs = 3'600'000;
constexpr uint64_t kRestCheckMs = 2'000;
constexpr uint64_t kBurstBlocksMax = 64;
constexpr uint64_t kIndexStepsPerBurst = 4;  // most leaves have more than 16 records
constexpr uint64_t kBurstsPerRoundMin = 256;

}  // namespace

Scrub::Scrub(Env& env, BlockStore& store, UpdateLocks& locks, BadBlocks& bad, RepairPace& pace,
             BackupShelf& backups, uint64_t periodSec)
    : env_(env),
      store_(store),
      locks_(locks),
      bad_(bad),
      pace_(pace),
      backups_(backups),
      periodSec_(periodSec) {}

void Scrub::start() {
  tasks_.add(run());
}

void Scrub::hurry() {
  progress_ = {env_.clock.wallTime().sec, 0, progress_.endedSec};
  order_.seek({});
  index_ = IndexPass::DUE;
  hurried_ = true;
  bad_.scrubBegins();
  asked_.wake();
}

Task<void> Scrub::run() {
  co_await load();
  co_await save();  // else a store that is started often would always be at the beginning
  if (periodSec_ != 0) tasks_.add(followFinds());
  for (;;) {
    co_await pause();
    co_await checkIndex(kIndexStepsPerBurst);
    // Small neighbours are read in bursts: after a pause, each would cost a seek.
    auto burst = std::clamp<uint64_t>(store_.blockCount() / kBurstsPerRoundMin, 1, kBurstBlocksMax);
    co_await order_.prepare();
    while (auto next = order_.take()) {
      co_await check(*next);
      co_await order_.prepare();
      if (--burst == 0 || !isSmallBlock(store_, *next)) break;
    }
    if (order_.isAtEnd()) {
      co_await checkIndex(UINT64_MAX);
      auto failure = co_await attempt(kj::Promise<void>(backups_.verify()));
      KJ_IF_MAYBE(e, failure) KJ_LOG(WARNING, "the metadata backups cannot be verified", *e);
    }
    bool ends = order_.isAtEnd();
    if (ends) {
      auto now = env_.clock.wallTime().sec;
      if (progress_.read != 0) KJ_LOG(INFO, "the scrub is complete", progress_.read);
      progress_ = {now, 0, now};
      order_.seek({});
      index_ = IndexPass::DUE;
      store_.endScrub();
      if (std::exchange(hurried_, false)) bad_.scrubEnds();
      restsUntilMs_ = env_.clock.bootMs() + kRestWhileFullMs;
    }
    if (ends || env_.clock.bootMs() >= savedMs_ + kSaveMs) co_await save();
  }
}

Task<void> Scrub::followFinds() {
  for (;;) {
    auto damages = store_.condition().damages;
    if (damages == damagesSeen_) co_await bad_.nextFound().exclusiveJoin(store_.nextDamage());
    damagesSeen_ = store_.condition().damages;
    if (!hurried_ && !bad_.isFull()) hurry();
  }
}

Task<void> Scrub::checkIndex(uint64_t stepsMax) {
  for (; stepsMax > 0 && index_ != IndexPass::DONE; --stepsMax) {
    co_await pace_.turn();
    bool hasMore =
        co_await store_.scrubIndex(std::exchange(index_, IndexPass::BEGUN) == IndexPass::DUE);
    if (!hasMore && index_ == IndexPass::BEGUN) index_ = IndexPass::DONE;
  }
}

Task<void> Scrub::check(BlockId block) {
  ++progress_.read;
  ++read_;
  co_await bad_.awaitFewerRepairs();
  auto lock = co_await locks_.shared(block);
  auto skipped = co_await checkedWithOthers(block);
  auto err = co_await store_.verify(block, skipped);
  if (err == Errno::OK) {
    lock = nullptr;  // this may take long
    co_await store_.tidy(block);
  }
  if (err != Errno::CORRUPT) co_return;
  KJ_LOG(ERROR, "a block no longer matches its checksums", block);
  bad_.found(block);
}

Task<UnitSet> Scrub::checkedWithOthers(BlockId block) {
  // Only a large block comes after all lower ids. A full list may lack bad ones.
  UnitSet units;
  if (isSmallBlock(store_, block) || bad_.isFull()) co_return units;
  auto sharing = co_await store_.sharing(block);
  for (auto& shared : sharing) {
    if (shared.other < block && !bad_.all().contains(shared.other)) units |= shared.units;
  }
  co_return units;
}

uint64_t Scrub::aheadMs() {
  // A tenth of the period is left for what comes in between.
  auto now = env_.clock.wallTime();
  progress_.beganSec = kj::min(progress_.beganSec, now.sec);  // the clock was set back
  auto passedMs = static_cast<uint64_t>(now.sec - progress_.beganSec) * 1000 + now.nsec / 1'000'000;
  auto next = progress_.read + 1;
  auto part = static_cast<double>(next) / static_cast<double>(kj::max(store_.blockCount(), next));
  auto dueMs = static_cast<uint64_t>(part * static_cast<double>(periodSec_ * 900));
  return dueMs - kj::min(dueMs, passedMs);
}

bool Scrub::isRequired() {
  // Lost blocks may keep the list full, and a round then only repeats the repairs of those that it lacks.
  return bad_.isUnverified() && (bad_.hasRoomForScrub() || env_.clock.bootMs() >= restsUntilMs_);
}

Task<void> Scrub::pause() {
  while (!hurried_ && !isRequired() && (periodSec_ == 0 || aheadMs() > 0)) {
    auto woken = asked_.next().exclusiveJoin(bad_.nextFound());
    // Looked at again meanwhile: many new blocks may have come, or the list may have room.
    auto waitMs = periodSec_ == 0 ? UINT64_MAX : kj::min(aheadMs(), periodSec_ * 10);
    if (bad_.isUnverified()) waitMs = kj::min(waitMs, kRestCheckMs);
    if (waitMs != UINT64_MAX) woken = woken.exclusiveJoin(env_.clock.sleep(waitMs));
    co_await kj::mv(woken);
  }
  if (!hurried_ && isRequired()) hurry();
  co_await pace_.turn();
}

Task<void> Scrub::load() {
  progress_.beganSec = env_.clock.wallTime().sec;
  char text[kScrubFileBytes] = {};
  auto opened = co_await env_.disk.open(kScrubFile, OpenMode::MUST_EXIST);
  if (!opened.ok()) co_return;
  auto got =
      co_await (*opened)->read(0, kj::arrayPtr(reinterpret_cast<kj::byte*>(text), sizeof text - 1));
  Progress was;
  ScrubOrder::Cursor at;
  int fields =
      sscanf(text,
             "%" SCNd64 " %" SCNu64 " %" SCNu64 " %" SCNd64 " end, %" SCNu64 " %" SCNu64 " %" SCNu64
             " %" SCNu64,
             &was.beganSec, &at.lastLarge.value, &was.read, &was.endedSec, &at.lastSmall.first,
             &at.lastSmall.second.value, &at.window.above.value, &at.window.upTo.value);
  if (!got.ok())
    (void)co_await env_.disk.remove(kScrubFile);  // a bad sector cannot be overwritten in part
  // Older releases write four or six.
  if (!got.ok() || fields < 4 || fields % 2 != 0 || was.beganSec > progress_.beganSec) co_return;
  order_.seek(at);
  progress_ = was;
}

Task<void> Scrub::save() {
  savedMs_ = env_.clock.bootMs();
  co_await bad_.save();  // first: a restart does not go back to what was found
  char text[kScrubFileBytes];
  auto at = order_.cursor();
  snprintf(text, sizeof text,
           "%20" PRId64 " %20" PRIu64 " %20" PRIu64 " %20" PRId64 " end, %20" PRIu64 " %20" PRIu64
           " %20" PRIu64 " %20" PRIu64 "\n",
           progress_.beganSec, at.lastLarge.value, progress_.read, progress_.endedSec,
           at.lastSmall.first, at.lastSmall.second.value, at.window.above.value,
           at.window.upTo.value);
  auto opened = co_await env_.disk.open(kScrubFile, OpenMode::CREATE);
  if (opened.ok()) (void)co_await (*opened)->write(0, kj::StringPtr(text).asBytes());
}

}  // namespace dfs
