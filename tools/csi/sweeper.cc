#include "tools/csi/sweeper.h"

#include "common/async/retry.h"
#include "common/crypto/secrets.h"
#include "common/program/command_failure.h"
#include "common/text/split.h"
#include "fuse-client/paths/recursive.h"
#include "tools/csi/status.h"

namespace dfs::csi {
namespace {

constexpr uint64_t kSweepRetryMs = 1'000;
constexpr uint64_t kSweepEveryMs = 600'000;  // a request that timed out may take effect later

struct TooDeepObserver final : TreeObserver {
  void failed(const std::string& where, Errno err) override {
    if (err == Errno::NAME_TOO_LONG) path = where;
  }
  std::string path;
};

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
    auto pause = env.clock.timer().afterDelay(kSweepEveryMs * kj::MILLISECONDS);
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
  auto lastError = Errno::OK;
  for (auto& name : deleted) {
    auto spot = co_await directory_.locate(kDeletedArea, name);
    auto err = co_await removeVolume(spot);
    if (err != Errno::OK) lastError = err;
  }
  check(lastError, "remove a deleted volume");
  co_await directory_.sync(kDeletedArea);
}

Task<Errno> Sweeper::removeVolume(Spot volume) {
  // Pods can nest directories deeper than removeTree() descends.
  for (;;) {
    TooDeepObserver tooDeep;
    auto err = co_await removeTree(directory_.tree(), volume, tooDeep);
    if (tooDeep.path.empty()) co_return err;
    err = co_await moveToTop(*volume.inode, tooDeep.path);
    if (err != Errno::OK) co_return err;
  }
}

Task<Errno> Sweeper::moveToTop(HeldInode volume, std::string path) {
  auto& tree = directory_.tree();
  Spot from{volume, "", volume}, to{volume, newToken(), {}};
  for (auto& name : split(path, '/')) {
    auto next = co_await tree.spotIn(*from.inode, name);
    if (!next.ok() || !next->inode) co_return next.err();
    from = *next;
  }
  co_return co_await tree.move(from, to, /*replace=*/false);
}

}  // namespace dfs::csi
