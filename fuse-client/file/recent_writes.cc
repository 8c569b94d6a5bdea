#include "fuse-client/file/recent_writes.h"

#include <algorithm>

namespace dfs {

void RecentWrites::add(File& file, uint64_t sizeBefore, uint64_t offset,
                       kj::ArrayPtr<const kj::byte> data) {
  auto found = byInode_.find(file.ino().value);
  bool continues = found != byInode_.end() && found->second->changes + 1 == file.changes() &&
                   found->second->losses == file.losses() &&
                   found->second->data.size() == sizeBefore;
  bool fits = offset <= sizeBefore && offset + data.size() <= kFileBytesKept;
  if (!continues || !fits) forget(file.ino());
  if (!fits || (!continues && sizeBefore != 0)) return;
  if (!continues) {
    found = byInode_.emplace(file.ino().value, copies_.insert(copies_.end(), {file.ino()})).first;
    bytes_ += found->second->cost();
  }

  auto& copy = *found->second;
  bytes_ -= copy.cost();
  copy.data.resize(kj::max(copy.data.size(), offset + data.size()));
  std::copy(data.begin(), data.end(), copy.data.data() + offset);
  copy.changes = file.changes();
  copy.losses = file.losses();
  bytes_ += copy.cost();
  leaveRoom(otherBytes_);
}

void RecentWrites::leaveRoom(uint64_t bytes) {
  otherBytes_ = bytes;
  while (bytes_ + otherBytes_ > bytesMax_) forget(copies_.front().ino);
}

kj::Maybe<kj::Array<kj::byte>> RecentWrites::read(File& file, uint64_t offset, uint32_t bytes) {
  auto found = byInode_.find(file.ino().value);
  if (found == byInode_.end()) return nullptr;
  auto& copy = *found->second;
  bool isCurrent = copy.changes == file.changes() && copy.losses == file.losses() &&
                   copy.data.size() == file.io().endBefore(file.map().size(), UINT64_MAX) &&
                   !file.io().any(PendingIo::Which::UNANSWERED);
  if (!isCurrent || !file.held() || file.lease().leaving() || file.recovering()) return nullptr;
  auto from = kj::min(offset, copy.data.size());
  auto end = kj::min(offset + bytes, copy.data.size());
  auto data = kj::heapArray<kj::byte>(copy.data.data() + from, end - from);
  if (end == copy.data.size()) forget(file.ino());
  return kj::mv(data);
}

void RecentWrites::forget(InodeId ino) {
  auto found = byInode_.find(ino.value);
  if (found == byInode_.end()) return;
  bytes_ -= found->second->cost();
  copies_.erase(found->second);
  byInode_.erase(found);
}

}  // namespace dfs
