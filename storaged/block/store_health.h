#pragma once
// Tracks whether the store is in service, and what damage to its own records it has met. The first
// failed write or sync takes it out of service (W5).
//
// Thread: the loop's. Owner: DiskBlockStore.

#include "common/async/waiting.h"
#include "storaged/block/block_store.h"
#include "storaged/tree/damage_listener.h"

#include <kj/debug.h>

#include <bit>

namespace dfs::block {

class StoreHealth final : public kj::TaskSet::ErrorHandler, public DamageListener {
 public:
  StoreHealth(Clock& clock, SinceCell& cell, StoreUse use)
      : clock_(clock), cell_(cell), use_(use) {}
  KJ_DISALLOW_COPY(StoreHealth);

  bool failed() const { return failed_; }
  kj::Promise<void> broken() { return broken_.addBranch(); }

  Errno fail(Errno err, const char* what) {
    if (!failed_) cell_.forget();
    leaveService(KJ_EXCEPTION(FAILED, "the disk has failed: this store is out of service", what,
                              nameOf(err)));
    return Errno::IO;
  }
  Errno check(Errno err, const char* what) {  // A full disk does not count as a failure.
    return err == Errno::OK || err == Errno::NO_SPACE ? err : fail(err, what);
  }

  void survived(std::string what) override {
    constexpr uint64_t kAllLoggedUpTo = 100;  // A lost file has millions of pages.
    if (++condition_.damages <= kAllLoggedUpTo || std::has_single_bit(condition_.damages))
      KJ_LOG(WARNING, "damage on this store's disk", what.c_str(), condition_.damages);
    condition_.lastDamage = kj::mv(what);
    condition_.lastDamageAtSec = clock_.wallTime().sec;
    damaged_.wake();
  }
  void cannotGoOn(std::string what) override {
    if (use_ == StoreUse::RESCUE) return;  // A rescue goes on to read what is left.
    leaveService({kj::Exception::Type::FAILED, __FILE__, __LINE__,
                  kj::str("the disk is damaged: this store is out of service; ", what.c_str())});
  }
  void noteDamagedSegment() {
    ++condition_.damagedSegments;
    damaged_.wake();
  }
  void noteNew() { condition_.isNew = true; }
  void noteLostUpdates() { condition_.hasLostUpdates = true; }
  const StoreCondition& condition() const { return condition_; }
  kj::Promise<void> nextDamage() { return damaged_.next(); }

 private:
  void leaveService(kj::Exception reason) {
    if (std::exchange(failed_, true)) return;
    KJ_LOG(ERROR, reason.getDescription());
    breaking_.fulfiller->reject(kj::mv(reason));
  }
  void taskFailed(kj::Exception&& e) override {
    KJ_LOG(ERROR, "a part of the block store has failed", e);
    if (use_ != StoreUse::RESCUE) fail(Errno::IO, "a part of the store");
  }

  Clock& clock_;
  SinceCell& cell_;
  const StoreUse use_;
  bool failed_ = false;
  StoreCondition condition_;
  Signal damaged_;
  kj::PromiseFulfillerPair<void> breaking_ = kj::newPromiseAndFulfiller<void>();
  kj::ForkedPromise<void> broken_ = breaking_.promise.fork();
};

}  // namespace dfs::block
