#include "storaged/service/security_files.h"

#include "common/net/trust.h"
#include "common/storage/reload.h"
#include "storaged/block/security_format.h"

namespace dfs {

Task<void> SecurityFiles::load() {
  auto* trust = env_.network.trust();
  if (trust == nullptr) co_return;
  auto closed = co_await env_.disk.open(kClosedFile, OpenMode::MUST_EXIST);
  closed_ = closed.ok();
  if (closed_) trust->close();
  auto opened = co_await openReloaded(env_.disk, kRevokedFile);
  if (!opened.ok()) co_return;
  std::string bytes(kj::min((*opened)->size(), kRevokedFileBytesMax), '\0');
  auto got = co_await (*opened)->read(0, kj::arrayPtr(bytes.data(), bytes.size()).asBytes());
  if (!got.ok()) {
    (void)co_await env_.disk.remove(kRevokedFile);  // it is written anew from the view
    co_return;
  }
  revokedBytes_ = *got - *got % sizeof(MachineId);
  revoked_ = parseRevokedFile(std::string_view(bytes).substr(0, revokedBytes_));
  trust->addRevoked(revoked_);
}

bool SecurityFiles::isBehind() const {
  auto* trust = env_.network.trust();
  return trust != nullptr &&
         (trust->revoked().size() > revoked_.size() || (trust->isClosed() && !closed_));
}

Task<void> SecurityFiles::save() {
  auto& trust = *env_.network.trust();
  if (trust.isClosed() && !closed_) {
    auto err = co_await write(kClosedFile, 0, "");
    closed_ = err == Errno::OK;
  }
  auto all = trust.revoked();
  std::string bytes;
  for (auto& id : all) {
    if (!revoked_.contains(id)) bytes += bytesOfUuid(id);
  }
  if (bytes.empty()) co_return;
  auto err = co_await write(kRevokedFile, revokedBytes_, bytes);
  if (err != Errno::OK) co_return;
  revokedBytes_ += bytes.size();
  revoked_ = kj::mv(all);
}

Task<Errno> SecurityFiles::write(const char* name, uint64_t offset, std::string bytes) {
  auto opened = co_await env_.disk.open(name, OpenMode::CREATE);
  auto err = opened.err();
  if (err == Errno::OK && !bytes.empty()) {
    err = co_await (*opened)->writeAndSync(offset, asBytes(bytes));
  }
  if (err == Errno::OK) err = co_await env_.disk.syncDirectory("");
  if (err != Errno::OK) KJ_LOG(WARNING, "cannot write to the data directory", name, nameOf(err));
  co_return err;
}

}  // namespace dfs
