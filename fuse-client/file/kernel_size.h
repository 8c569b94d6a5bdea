#pragma once
// How long the kernel takes one open file to be, as far as this mount can know (V7). It calls nobody; KernelSync tells the kernel.
//
// Thread: the loop's. Owner: File. Sizes are bytes, times bootMs. Invariant: one at a time stores the file's end in the kernel's pages.

#include "common/async/waiting.h"

#include <utility>

namespace dfs {

class KernelSize {
 public:
  bool known() const { return last_.known; }  // it was told one since the file was opened
  bool sure() const { return last_.sure; }    // it does not take the file to be shorter
  uint64_t size() const { return last_.size; }
  bool exceeds(uint64_t size) const { return last_.known && size < last_.size; }
  uint64_t toldAtMs() const { return last_.atMs; }

  void told(uint64_t size, bool sure, uint64_t nowMs) { last_ = {size, true, sure, nowMs}; }
  void cutTo(uint64_t size) { last_.size = kj::min(last_.size, size); }
  void leasedWith(uint64_t size) { last_.sure = last_.sure && last_.size == size; }
  void forget() {
    last_ = {};
    grownMs_ = 0;
  }

  // --- A call of this mount has made the file longer. The kernel goes by that when the calling thread has run again.
  void grownHere(uint64_t end, int32_t tid, uint64_t nowMs) {
    if (last_.size >= end) return;
    if (last_.known) last_.size = end;
    grownBy_ = tid;
    grownMs_ = nowMs;
  }
  bool mayMissGrowth(int32_t tid, uint64_t nowMs) const {
    return grownMs_ != 0 && tid != 0 && tid != grownBy_ && nowMs < grownMs_ + kGrowthTakenMs;
  }
  uint64_t takeGrowth() { return std::exchange(grownMs_, 0); }  // it is being told; when it was, or 0: there is none
  void returnGrowth(uint64_t grownMs) { grownMs_ = grownMs_ == 0 ? grownMs : grownMs_; }  // it could not be told

  // --- Storing the end; it lasts as long as what this returns.
  [[nodiscard]] auto beginTelling() {
    telling_ = true;
    return kj::defer([this]() {
      telling_ = false;
      tellingEnded_.wake();
    });
  }
  bool telling() const { return telling_; }
  kj::Promise<void> tellingEnded() { return tellingEnded_.next(); }

 private:
  static constexpr uint64_t kGrowthTakenMs = 1'000;  // nobody waits for it, and a crowded machine may take as long

  struct Told {
    uint64_t size = 0;
    bool known = false;
    bool sure = false;
    uint64_t atMs = 0;
  } last_;
  int32_t grownBy_ = 0;  // 0: not known
  uint64_t grownMs_ = 0;
  bool telling_ = false;
  Signal tellingEnded_;
};

}  // namespace dfs
