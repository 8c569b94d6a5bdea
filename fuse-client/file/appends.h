#pragma once
// The appends to one file. The kernel may split one write(2) into two WRITEs, but O_APPEND must be
// atomic. So the mount keeps the lease for a moment after an append that may have a second half.
//
// Thread: the loop's. Owner: File.

#include "common/async/waiting.h"

namespace dfs {

class Appends {
 public:
  void arrived() {
    ++count_;
    arrived_.wake();
  }
  uint64_t count() const { return count_; }
  kj::Promise<void> next() { return arrived_.next(); }

  [[nodiscard]] auto expectRest() {
    // Makes expectsRest() true for as long as the result lives.
    ++restsExpected_;
    return kj::defer([this]() { --restsExpected_; });
  }
  bool expectsRest() const { return restsExpected_ > 0; }
  void setDelayed(bool delayed) { isDelayed_ = delayed; }  // See Vfs::setWriteDelayed().
  bool isDelayed() const { return isDelayed_; }

 private:
  uint64_t count_ = 0;
  uint32_t restsExpected_ = 0;
  bool isDelayed_ = false;
  Signal arrived_;
};

}  // namespace dfs
