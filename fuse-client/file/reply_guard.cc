#include "fuse-client/file/reply_guard.h"

namespace dfs {
namespace {

constexpr uint64_t kDeliveryMs = 2;  // of a reply that is being sent; at least one whole clock tick

}  // namespace

void ReplyGuard::requestBegins() {
  if (!hasRequests()) overtaken_ = false;
  ++requests_;
}

void ReplyGuard::begin(int32_t tid) {
  caller_ = tid;
  endsMs_ = clock_.bootMs() + kProcessedMs;
}

void ReplyGuard::readAnswered() {
  endsMs_ = kj::min(endsMs_, clock_.bootMs() + kDeliveryMs);
}

bool ReplyGuard::blocks(int32_t tid) const {
  return (tid == 0 || tid != caller_) && clock_.bootMs() < endsMs_;
}

kj::Promise<void> ReplyGuard::wait() {
  return waitUntil(endsMs_);
}

kj::Promise<void> ReplyGuard::waitUntil(uint64_t limitMs) {
  if (clock_.bootMs() >= kj::min(limitMs, endsMs_)) return kj::READY_NOW;
  return clock_.timer().afterDelay(1 * kj::MILLISECONDS).then([this, limitMs]() {
    return waitUntil(limitMs);
  });
}

}  // namespace dfs
