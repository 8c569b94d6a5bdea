#pragma once
// Whether the store is in service. The first failed write or sync ends that (W5).
//
// Thread: the loop's. Owner: DiskBlockStore.

#include "common/base/env.h"

#include <kj/debug.h>

namespace dfs::block {

class StoreHealth final : public kj::TaskSet::ErrorHandler {
 public:
  explicit StoreHealth(SinceCell& cell) : cell_(cell) {}
  KJ_DISALLOW_COPY(StoreHealth);

  bool failed() const { return failed_; }
  kj::Promise<void> broken() { return broken_.addBranch(); }

  Errno fail(Errno err, const char* what) {
    if (std::exchange(failed_, true)) return Errno::IO;
    cell_.forget();
    auto reason = KJ_EXCEPTION(FAILED, "the disk has failed: this store is out of service", what,
                               nameOf(err));
    KJ_LOG(ERROR, reason.getDescription());
    breaking_.fulfiller->reject(kj::mv(reason));
    return Errno::IO;
  }
  Errno check(Errno err, const char* what) {  // a full disk is no failure
    return err == Errno::OK || err == Errno::NO_SPACE ? err : fail(err, what);
  }

 private:
  void taskFailed(kj::Exception&& e) override {
    KJ_LOG(ERROR, "a part of the block store has failed", e);
    fail(Errno::IO, "a part of the store");
  }

  SinceCell& cell_;
  bool failed_ = false;
  kj::PromiseFulfillerPair<void> breaking_ = kj::newPromiseAndFulfiller<void>();
  kj::ForkedPromise<void> broken_ = breaking_.promise.fork();
};

}  // namespace dfs::block
