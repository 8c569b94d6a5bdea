#include "fuse-client/fuse/delay_policy.h"

#include "common/base/limits.h"
#include "fuse-client/fuse/directory_places.h"
#include "fuse-client/vfs/load_throttle.h"

#include <linux/fuse.h>

namespace dfs {
namespace {

constexpr LoadCounts kOperationDebt{.operations = 1};
constexpr uint64_t kPacedNodeIdleMs = 5'000;
constexpr uint64_t kReachLockMs = 100;     // from a reply until its caller waits for the inode lock
constexpr uint64_t kUnsettledMsMax = 100;  // while the kernel may still use earlier replies

}  // namespace

std::optional<RequestDelay> DelayPolicy::arrived(const PacedRequest& request) {
  forgetUnused();
  if (request.opcode == FUSE_GETATTR) return ofGetattr(request);
  if (request.opcode == FUSE_GETXATTR) return std::nullopt;  // path walks ask for ACLs
  changedNameMs_.erase(request.tid);
  switch (request.opcode) {
    case FUSE_OPEN:
    case FUSE_OPENDIR:
    case FUSE_READLINK:
    case FUSE_LISTXATTR:
      return forDebt(request, kOperationDebt);
    case FUSE_FLUSH:
      return ofClose(request);
    case FUSE_READ:
      return underFileLock(request, {.bytesRead = 1});
    case FUSE_WRITE:
      return underFileLock(request, {.bytesWritten = 1});
    case FUSE_FSYNC:
      return underFileLock(request, kOperationDebt);
    case FUSE_LOOKUP:
    case FUSE_READDIRPLUS:
      uncacheIfInDebt(request);
      break;
    case FUSE_CREATE:
    case FUSE_MKNOD:
    case FUSE_MKDIR:
    case FUSE_SYMLINK:
    case FUSE_LINK:
    case FUSE_UNLINK:
    case FUSE_RMDIR:
    case FUSE_RENAME:
    case FUSE_RENAME2:
      if (uncacheIfInDebt(request)) changedNameMs_[request.tid] = nowMs();
      break;
    case FUSE_SETATTR:  // a truncation goes on to lock the pages
      if (auto* node = find(request.node); node != nullptr && node->moved.bytesRead != 0)
        node->neededUntilMs = nowMs() + kReachLockMs;
      return ofChangeOfFile(request);
    case FUSE_SETXATTR:
    case FUSE_REMOVEXATTR:
    case FUSE_FALLOCATE:
      return ofChangeOfFile(request);
    case FUSE_SETLK:
    case FUSE_SETLKW:
      return ofLock(request);
    default:
      break;
  }
  return std::nullopt;
}

std::optional<RequestDelay> DelayPolicy::forDebt(const PacedRequest& request, LoadCounts kinds,
                                                 uint64_t msMax) {
  auto ms = vfs_.throttle()->waitMs(request.uid, kinds);
  if (ms < kDelayMsMin) return std::nullopt;
  return RequestDelay{kinds, std::min({ms, msMax, request.tid == 0 ? kRiskyMsMax : ms})};
}

std::optional<RequestDelay> DelayPolicy::underFileLock(const PacedRequest& request,
                                                       LoadCounts kinds) {
  if (!vfs_.throttle()->limits(request.uid, kinds)) return std::nullopt;
  auto& node = use(request.node);
  node.moved += kinds;
  bool reads = request.opcode == FUSE_READ;
  if (!reads && !node.nameExpiresMs) node.nameExpiresMs = nowMs() + kMemoryMs;
  bool seesWaiters = reads || nowMs() >= node.nameExpiresMs;
  auto delay = forDebt(request, kinds, seesWaiters ? kRiskyMsMax : kUnsettledMsMax);
  // Its attributes expire by themselves: only KernelFile invalidates a file.
  if (reads && delay && !node.uncachedSinceMs) node.uncachedSinceMs = nowMs();
  if (!delay || isNeeded(request.node)) return std::nullopt;
  delay->locksFile = true;
  return delay;
}

std::optional<RequestDelay> DelayPolicy::ofGetattr(const PacedRequest& request) {
  auto* node = find(request.node);
  bool isUncached = node != nullptr && node->uncachedSinceMs;
  // A call walks through a directory before it locks it, and a change of a name ends a call. So
  // the first GETATTR after that is the walk's, while a second one comes with the lock held.
  bool isFirst = false, isSettled = false;
  auto changed = changedNameMs_.find(request.tid);
  if (isUncached && changed != changedNameMs_.end()) {
    isFirst = *node->uncachedSinceMs <= changed->second;
    isSettled = *node->uncachedSinceMs + kMemoryMs <= changed->second;
    changedNameMs_.erase(changed);
  }
  LoadCounts ofReader{.operations = 1, .bytesRead = isUncached ? node->moved.bytesRead : 0};
  if (!forDebt(request, ofReader)) return std::nullopt;
  auto call = callers_.systemCall(request.tid);
  if (call == SystemCall::READS) return forDebt(request, ofReader);
  if (call == SystemCall::INSPECTS || call == SystemCall::SETS_PERMISSIONS)
    return forDebt(request, kOperationDebt);
  if (!isFirst || (call != SystemCall::UNSEEN && !changesName(call))) return std::nullopt;
  bool isCertain = isSettled && changesName(call);
  return forDebt(request, kOperationDebt, isCertain ? UINT64_MAX : kUnsettledMsMax);
}

std::optional<RequestDelay> DelayPolicy::ofChangeOfFile(const PacedRequest& request) {
  // Who waits for the lock of a directory, or of a file that is not open, cannot be told.
  if (vfs_.isContended(inodeOfNode(request.node))) return std::nullopt;
  return underFileLock(request, kOperationDebt);
}

std::optional<RequestDelay> DelayPolicy::ofLock(const PacedRequest& request) {
  if (!vfs_.throttle()->limits(request.uid, {1, 1, 1})) return std::nullopt;
  use(request.node).hasLocks = true;
  // Only a file's first lock: others may be waiting for those that are held.
  if (vfs_.mayHoldLocks(inodeOfNode(request.node))) return std::nullopt;
  return forDebt(request, kOperationDebt);
}

std::optional<RequestDelay> DelayPolicy::ofClose(const PacedRequest& request) {
  auto kinds = kOperationDebt;
  if (auto* node = find(request.node)) {
    if (node->hasLocks) return std::nullopt;
    kinds += node->moved;
  }
  auto delay = forDebt(request, kinds);
  if (!delay) return std::nullopt;
  // No signal would reach a thread that is exiting, and ps(1) would wait for one that is in exec.
  return callers_.dying(request.tid) || callers_.isExecuting(request.tid) ? std::nullopt : delay;
}

bool DelayPolicy::uncacheIfInDebt(const PacedRequest& inDirectory) {
  if (inDirectory.tid == 0 || vfs_.throttle()->waitMs(inDirectory.uid, kOperationDebt) == 0)
    return false;
  auto& node = use(inDirectory.node);
  if (node.uncachedSinceMs) return true;
  node.uncachedSinceMs = nowMs();
  auto ino = inDirectory.node == FUSE_ROOT_ID ? vfs_.root() : inodeOfNode(inDirectory.node);
  if (kernel_ != nullptr) node.expiring = kernel_->endTimeout(ino);
  return true;
}

bool DelayPolicy::isNeeded(uint64_t file) {
  auto* node = find(file);
  return (node != nullptr && nowMs() < node->neededUntilMs) || vfs_.isContended(inodeOfNode(file));
}

void DelayPolicy::created(uint64_t file, uint32_t uid) {
  auto* throttle = vfs_.throttle();
  if (throttle != nullptr && throttle->limits(uid, {.bytesWritten = 1}))
    use(file).nameExpiresMs = nowMs();
}

void DelayPolicy::found(uint64_t node, int32_t tid) {
  if (!mayCacheName(node) && callers_.systemCall(tid) != SystemCall::INSPECTS)
    nodes_[node].neededUntilMs = nowMs() + kReachLockMs;
}

bool DelayPolicy::mayCacheAttributes(uint64_t node) const {
  auto at = nodes_.find(node);
  return at == nodes_.end() || !at->second.uncachedSinceMs;
}

bool DelayPolicy::mayCacheName(uint64_t node) const {
  auto at = nodes_.find(node);
  return at == nodes_.end() || !at->second.nameExpiresMs;
}

void DelayPolicy::stillDelayed(uint64_t node) {
  if (auto* known = find(node)) known->usedMs = nowMs();
}

DelayPolicy::Node& DelayPolicy::use(uint64_t node) {
  auto& known = nodes_[node];
  known.usedMs = nowMs();
  return known;
}

DelayPolicy::Node* DelayPolicy::find(uint64_t node) {
  auto at = nodes_.find(node);
  return at == nodes_.end() ? nullptr : &at->second;
}

void DelayPolicy::forgetUnused() {
  auto now = nowMs();
  if (now < sweptMs_ + kPacedNodeIdleMs) return;
  sweptMs_ = now;
  std::erase_if(nodes_, [now](auto& one) { return one.second.usedMs + kPacedNodeIdleMs <= now; });
  std::erase_if(changedNameMs_, [now](auto& one) { return one.second + kPacedNodeIdleMs <= now; });
}

void DelayPolicy::reset() {
  if (nodes_.empty()) return;
  nodes_.clear();
  changedNameMs_.clear();
}

uint64_t DelayPolicy::nowMs() const {
  return (timer_.now() - kj::origin<kj::TimePoint>()) / kj::MILLISECONDS;
}

}  // namespace dfs
