#pragma once
// Protects a reply with attributes that the kernel must accept, because nothing else can correct its size of the file (V7). The kernel
// discards such a reply if it processes another reply, an invalidation or a WRITE's completion first, and reports neither outcome.
//
// Thread: the loop's. Owner: File. Times are bootMs. `tid` is the calling thread, or 0 if that is not known.

#include "common/base/env.h"

namespace dfs {

class ReplyGuard {
 public:
  static constexpr uint64_t kProcessedMs = 20;  // until a caller has run, on a busy machine too

  explicit ReplyGuard(Clock& clock) : clock_(clock) {}

  // --- before the reply
  void requestBegins();  // for attributes
  void requestEnds() { --requests_; }
  bool hasRequests() const { return requests_ > 0; }
  void writeAnswered() { overtaken_ = true; }
  bool isOvertaken() const { return hasRequests() && overtaken_; }  // by a WRITE's completion

  // --- after it
  void begin(int32_t tid);  // other threads wait from now on, for at most kProcessedMs
  void readAnswered();      // so the caller has run
  bool blocks(int32_t tid) const;
  kj::Promise<void> wait();  // REQUIRES: this object outlives it

 private:
  kj::Promise<void> waitUntil(uint64_t limitMs);

  Clock& clock_;
  uint32_t requests_ = 0;
  bool overtaken_ = false;
  int32_t caller_ = 0;
  uint64_t endsMs_ = 0;
};

}  // namespace dfs
