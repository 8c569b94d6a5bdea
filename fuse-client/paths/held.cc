#include "fuse-client/paths/held.h"

namespace dfs {

void TreeHost::inBackground(kj::Promise<void> work) {
  if (!ending_) tasks_.add(kj::mv(work));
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

OpenFile::~OpenFile() noexcept {
  if (handle_ == 0) return;
  auto released = kj::evalNow([this]() { return host_.vfs().release(handle_); });
  host_.inBackground(released.ignoreResult().attach(kj::mv(inode_)));
}

kj::Promise<Outcome<kj::Array<kj::byte>>> OpenFile::read(uint64_t offset, uint32_t bytes) {
  return host_.vfs()
      .read(handle_, offset, bytes)
      .then([&host = host_, uid = uid_](Outcome<kj::Array<kj::byte>>&& data) {
        if (data.ok()) host.count(uid, {.bytesRead = data->size()});
        return kj::mv(data);
      });
}

kj::Promise<Errno> OpenFile::write(uint64_t offset, kj::Array<kj::byte> data) {
  auto bytes = data.size();
  host_.count(uid_, {.bytesWritten = bytes});
  return host_.vfs()
      .write(handle_, offset, kj::mv(data), WriteHow(), nullptr)
      .then([bytes](Outcome<uint32_t>&& written) {
        return written.ok() && *written < bytes ? Errno::NO_SPACE : written.err();
      });
}

kj::Promise<Errno> OpenFile::sync() {
  return host_.vfs().fsync(inode_->ino, false, handle_);
}

}  // namespace dfs
