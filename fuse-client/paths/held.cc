#include "fuse-client/paths/held.h"

#include "fuse-client/vfs/load_throttle.h"

namespace dfs {

void TreeHost::inBackground(kj::Promise<void> work) {
  if (!ending_) tasks_.add(kj::mv(work));
}

bool TreeHost::isOverLimit(uint32_t uid, const LoadCounts& kinds) {
  return vfs_.throttle() != nullptr && vfs_.throttle()->waitMs(uid, kinds) > 0;
}

Task<void> TreeHost::awaitLimit(uint32_t uid, LoadCounts kinds) {
  constexpr auto kRecheck = 200 * kj::MILLISECONDS;  // the limit may be raised or removed
  if (vfs_.throttle() == nullptr) co_return;
  auto& timer = env_.clock.timer();
  auto until = timer.now() + vfs_.throttle()->waitMs(uid, kinds) * kj::MILLISECONDS;
  while (timer.now() < until && isOverLimit(uid, kinds))
    co_await timer.atTime(std::min(until, timer.now() + kRecheck));
}

void TreeHost::taskFailed(kj::Exception&& failure) {
  KJ_LOG(WARNING, "cleaning up has failed", failure);
}

HeldInode::HeldInode(Vfs& vfs, const Attr& attr, uint64_t lookups)
    : attr_(attr), shared_(kj::refcounted<Shared>(vfs, attr.ino, lookups)) {}

HeldInode HeldInode::with(const Attr& newer) const {
  auto copy = *this;
  copy.attr_ = newer;
  return copy;
}

HeldInode::Shared::~Shared() noexcept(false) {
  if (lookups > 0) vfs.forget(ino, lookups);
}

kj::Promise<Outcome<HeldInode>> hold(TreeHost& host, kj::Promise<Outcome<Attr>> counted) {
  return host.toTheEnd(counted.then([&host](Outcome<Attr>&& attr) -> Outcome<HeldInode> {
    if (!attr.ok()) return attr.err();
    return HeldInode(host.vfs(), *attr);
  }));
}

template <typename T>
static kj::Promise<T> afterLimit(TreeHost& host, uint32_t uid, const LoadCounts& moved, T result) {
  // The result waits, not the call: so calls keep their order, and a command leaves no debt.
  host.count(uid, moved);
  if (!host.isOverLimit(uid, moved)) return kj::mv(result);
  return kj::Promise<void>(host.awaitLimit(uid, moved)).then([kept = kj::mv(result)]() mutable {
    return kj::mv(kept);
  });
}

OpenFile::~OpenFile() noexcept {
  if (handle_ == 0) return;
  auto released = kj::evalNow([this]() { return host_.vfs().release(handle_); });
  host_.inBackground(released.ignoreResult().attach(kj::mv(inode_)));
}

kj::Promise<Outcome<kj::Array<kj::byte>>> OpenFile::read(uint64_t offset, uint32_t bytes) {
  return host_.vfs()
      .read(handle_, offset, bytes)
      .then([&host = host_, uid = uid_](Outcome<kj::Array<kj::byte>>&& data) {
        LoadCounts moved{.bytesRead = data.ok() ? data->size() : 0};
        return afterLimit(host, uid, moved, kj::mv(data));
      });
}

kj::Promise<Errno> OpenFile::write(uint64_t offset, kj::Array<kj::byte> data) {
  auto bytes = data.size();
  return host_.vfs()
      .write(handle_, offset, kj::mv(data), WriteHow(), nullptr)
      .then([&host = host_, uid = uid_, bytes](Outcome<uint32_t>&& written) {
        auto err = written.ok() && *written < bytes ? Errno::NO_SPACE : written.err();
        return afterLimit(host, uid, {.bytesWritten = bytes}, err);
      });
}

kj::Promise<Errno> OpenFile::sync() {
  return host_.vfs().fsync(inode_->ino, false, handle_);
}

}  // namespace dfs
