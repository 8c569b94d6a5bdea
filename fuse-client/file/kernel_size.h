#pragma once
// How long the kernel takes one open file to be, as far as this mount can know (V7). It calls nobody; KernelSync tells the kernel.
//
// Thread: the loop's. Owner: File. Sizes are bytes, times bootMs.

#include "common/async/waiting.h"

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
    confirmGrowths(growths_);
  }

  // --- A call of this mount has made the file longer. The kernel goes by that when the calling thread has run again.
  void grownHere(uint64_t end, int32_t tid) {
    if (last_.size >= end) return;
    if (last_.known) last_.size = end;
    grownBy_ = tid;
    ++growths_;
  }
  bool mayMissGrowth(int32_t tid) const {
    return confirmed_ < growths_ && tid != 0 && tid != grownBy_;
  }
  int32_t grownBy() const { return grownBy_; }
  uint64_t growths() const { return growths_; }
  void confirmGrowths(uint64_t count) { confirmed_ = kj::max(confirmed_, count); }
  // The kernel has the size that the file had when growths() returned `count`.
  void threadHasRun(int32_t tid) {
    if (tid != 0 && tid == grownBy_) confirmed_ = growths_;
  }

  // --- A call of this mount has made the file shorter. Until the calling thread has run again, the kernel pads short READs with zeros.
  [[nodiscard]] auto beginShrinking() {
    shrinking_ = true;
    return kj::defer([this, number = ++shrinks_]() {
      if (number == shrinks_) endShrinking();
    });
  }
  void endShrinking() {
    shrinking_ = false;
    shrinkingEnded_.wake();
  }
  bool shrinking() const { return shrinking_; }
  kj::Promise<void> shrinkingEnded() { return shrinkingEnded_.next(); }

  // --- Raising the kernel's size; it lasts as long as what this returns.
  [[nodiscard]] auto beginTelling() {
    ++telling_;
    return kj::defer([this]() {
      if (--telling_ == 0) tellingEnded_.wake();
    });
  }
  bool telling() const { return telling_ > 0; }
  kj::Promise<void> tellingEnded() { return tellingEnded_.next(); }

 private:
  struct Told {
    uint64_t size = 0;
    bool known = false;
    bool sure = false;
    uint64_t atMs = 0;
  } last_;
  int32_t grownBy_ = 0;  // 0: not known
  uint64_t growths_ = 0;
  uint64_t confirmed_ = 0;
  uint64_t shrinks_ = 0;
  bool shrinking_ = false;
  Signal shrinkingEnded_;
  uint32_t telling_ = 0;
  Signal tellingEnded_;
};

}  // namespace dfs
