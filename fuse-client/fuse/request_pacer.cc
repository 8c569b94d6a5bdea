#include "fuse-client/fuse/request_pacer.h"

#include "fuse-client/fuse/directory_places.h"
#include "fuse-client/fuse/newer_requests.h"
#include "fuse-client/vfs/load_throttle.h"

#include <fcntl.h>
#include <linux/fuse.h>

#include <cstring>
#include <set>
#include <utility>

namespace dfs {
namespace {

template <typename Part> Part partOfRequest(kj::ArrayPtr<const kj::byte> request, size_t offset) {
  Part part{};
  if (request.size() >= offset + sizeof part) memcpy(&part, request.begin() + offset, sizeof part);
  return part;
}

auto takeDelayedWrites(std::list<RequestPacer::Delayed>& delayed, uint64_t node) {
  std::list<RequestPacer::Delayed> writes;
  for (auto next = delayed.begin(); next != delayed.end();) {
    auto one = next++;
    if (one->request.opcode == FUSE_WRITE && one->request.node == node)
      writes.splice(writes.end(), delayed, one);
  }
  return writes;
}

}  // namespace

bool RequestPacer::take(kj::ArrayPtr<kj::byte> request) {
  if (isStopped_ || vfs_.throttle() == nullptr) {
    policy_.reset();
    if (!delayed_.empty()) resumeAll();  // this one must not overtake them
    return false;
  }
  translateNewer(request);
  auto head = partOfRequest<fuse_in_header>(request, 0);
  if (head.opcode == FUSE_INTERRUPT) return takeInterrupt(request);
  bool isWrite = head.opcode == FUSE_WRITE;
  auto writing = isWrite ? partOfRequest<fuse_write_in>(request, sizeof head) : fuse_write_in();
  PacedRequest paced{head.opcode, head.nodeid, head.uid, static_cast<int32_t>(head.pid)};
  if ((writing.write_flags & FUSE_WRITE_CACHE) != 0 || isOwnThread_(paced.tid)) return false;
  auto delay = policy_.arrived(paced);
  bool isBackground = head.opcode == FUSE_READ || (writing.flags & O_DIRECT) != 0;
  if (!delay || delayed_.size() >= kRequestsMax ||
      (isBackground && backgroundSlots_ >= kBackgroundSlotsMax) ||
      (isWrite && bytes_ + request.size() > kBytesMax)) {
    // The parts of an append with O_DIRECT come together, and land in the order of their dispatch.
    if (isWrite) resume(takeDelayedWrites(delayed_, paced.node));
    return false;
  }

  backgroundSlots_ += isBackground;
  bytes_ += request.size();
  if (isWrite) vfs_.setWriteDelayed(inodeOfNode(paced.node), true);
  auto now = timer_.now();
  delayed_.push_back({paced, *delay, head.unique, isBackground, now,
                      now + delay->ms * kj::MILLISECONDS, kj::heapArray(request.asConst()),
                      nullptr});
  if (std::exchange(isPolling_, true)) return true;
  polling_ = kj::Promise<void>(poll()).eagerlyEvaluate([this](kj::Exception&& e) {
    KJ_LOG(ERROR, "this mount no longer obeys load limits", e);
    stop();
  });
  return true;
}

bool RequestPacer::takeInterrupt(kj::ArrayPtr<const kj::byte> request) {
  auto unique = partOfRequest<fuse_interrupt_in>(request, sizeof(fuse_in_header)).unique;
  for (auto& one : delayed_) {
    if (one.unique != unique) continue;
    one.interrupt = kj::heapArray(request);
    // Soon enough for a signal handler, but a timer's signals do not lift the limit.
    one.until = std::min(one.until, one.since + DelayPolicy::kRiskyMsMax * kj::MILLISECONDS);
    return true;
  }
  return false;
}

Task<void> RequestPacer::poll() {
  while (!delayed_.empty()) {
    co_await timer_.afterDelay(DelayPolicy::kDelayMsMin * kj::MILLISECONDS);
    std::list<Delayed> due;
    std::set<uint64_t> withWaitingWrite;  // nodes; their writes may be parts of one call (V10)
    for (auto& one : delayed_) {
      policy_.stillDelayed(one.request.node);
      if (one.request.opcode == FUSE_WRITE && !isDue(one)) withWaitingWrite.insert(one.request.node);
    }
    for (auto next = delayed_.begin(); next != delayed_.end();) {
      auto one = next++;
      bool isWrite = one->request.opcode == FUSE_WRITE;
      if (isWrite ? !withWaitingWrite.contains(one->request.node) : isDue(*one))
        due.splice(due.end(), delayed_, one);
    }
    resume(kj::mv(due));
  }
  isPolling_ = false;
}

bool RequestPacer::isDue(Delayed& one) {
  // Later debts do not prolong the wait, or one program could starve the user's others.
  auto* throttle = vfs_.throttle();
  if (timer_.now() >= one.until || throttle == nullptr) return true;
  if (throttle->waitMs(one.request.uid, one.delay.kinds) == 0) return true;
  if (one.delay.locksFile && policy_.isNeeded(one.request.node)) return true;
  return one.interrupt != nullptr && callers_.dying(one.request.tid);
}

void RequestPacer::resume(std::list<Delayed> due) {
  for (auto& one : due) {
    backgroundSlots_ -= one.isBackground;
    bytes_ -= one.bytes.size();
    if (one.request.opcode == FUSE_WRITE)
      vfs_.setWriteDelayed(inodeOfNode(one.request.node), false);
    resume_(one.bytes);
    if (one.interrupt != nullptr) resume_(one.interrupt);
  }
}

void RequestPacer::resumeAll() {
  resume(std::exchange(delayed_, {}));
}

void RequestPacer::stop() {
  isStopped_ = true;
  policy_.reset();
  resumeAll();
}

}  // namespace dfs
