#include "storaged/service/revoked_file.h"

#include "common/net/trust.h"

namespace dfs {
namespace {

constexpr const char* kRevokedFile = "revoked";
constexpr size_t kIdBytes = sizeof(MachineId);

}  // namespace

Task<void> RevokedFile::load() {
  auto opened = co_await env_.disk.open(kRevokedFile, OpenMode::MUST_EXIST);
  if (!opened.ok()) co_return;
  std::string bytes(kj::min((*opened)->size(), 2 * kMachinesMax * kIdBytes), '\0');
  auto got = co_await (*opened)->read(0, kj::arrayPtr(bytes.data(), bytes.size()).asBytes());
  for (; got.ok() && bytes_ + kIdBytes <= *got; bytes_ += kIdBytes) {
    if (auto id = uuidOfBytes(std::string_view(bytes).substr(bytes_))) saved_.insert(id);
  }
  env_.network.trust()->addRevoked(saved_);
}

bool RevokedFile::isBehind() const {
  return env_.network.trust()->revoked().size() > saved_.size();
}

Task<void> RevokedFile::save() {
  auto all = env_.network.trust()->revoked();
  std::string bytes;
  for (auto& id : all) {
    if (!saved_.contains(id)) bytes += bytesOfUuid(id);
  }
  auto opened = co_await env_.disk.open(kRevokedFile, OpenMode::CREATE);
  auto err = opened.err();
  if (err == Errno::OK) err = co_await (*opened)->writeAndSync(bytes_, asBytes(bytes));
  if (err == Errno::OK) err = co_await env_.disk.syncDirectory("");
  if (err != Errno::OK) {
    KJ_LOG(WARNING, "cannot write the file `revoked`", nameOf(err));
    co_return;
  }
  bytes_ += bytes.size();
  saved_ = kj::mv(all);
}

}  // namespace dfs
