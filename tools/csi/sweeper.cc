#include "tools/csi/sweeper.h"

#include "common/async/retry.h"
#include "common/program/command_failure.h"
#include "fuse-client/paths/recursive.h"
#include "tools/csi/status.h"

namespace dfs::csi {
namespace {

constexpr uint64_t kSweepRetryMs = 1'000;
constexpr uint64_t kSweepEveryMs = 600'000;  // a request that timed out may take effect later

}  // namespace

void Sweeper::wake() {
  woken_.wake();
}

Task<void> Sweeper::run() {
  auto& env = directory_.tree().host().env();
  Backoff backoff(env, kSweepRetryMs, kSweepEveryMs);
  for (;;) {
    auto woken = woken_.next();
    auto failure = co_await attempt(kj::Promise<void>(sweep()));
    auto pause = env.clock.sleep(kSweepEveryMs);
    KJ_IF_MAYBE(e, failure) {
      auto reason = sentenceOfFailure(*e);
      KJ_LOG(WARNING, "the cleanup will be repeated", reason.c_str());
      pause = backoff.wait();
    } else {
      backoff.reset();
    }
    co_await woken.exclusiveJoin(kj::mv(pause));
  }
}

Task<void> Sweeper::sweep() {
  auto& tree = directory_.tree();
  auto unfinished = co_await directory_.names(kNewArea);
  for (auto& name : unfinished) {
    if (protected_.contains(name)) continue;
    // Renamed first, so that another controller that is still filling it cannot hand it out.
    auto spot = co_await directory_.locate(kNewArea, name);
    if (spot.inode) co_await directory_.move(spot, kDeletedArea, name);
  }
  auto snapshots = co_await directory_.snapshots(kClonePrefix);
  for (auto& snapshot : snapshots) {
    if (protected_.contains(snapshot.name)) continue;
    auto err = co_await tree.vfs().snapshots().remove(snapshot.id, tree.caller(), true);
    if (err != Errno::BUSY) check(err, "remove a temporary snapshot");
  }
  auto deleted = co_await directory_.names(kDeletedArea);
  TreeObserver nobody;
  auto lastError = Errno::OK;
  for (auto& name : deleted) {
    auto spot = co_await directory_.locate(kDeletedArea, name);
    auto err = co_await removeTree(tree, spot, nobody, kAnyDepth);
    if (err != Errno::OK) lastError = err;
  }
  check(lastError, "remove a deleted volume");
  co_await directory_.sync(kDeletedArea);
}

}  // namespace dfs::csi
