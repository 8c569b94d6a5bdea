#include "fuse-client/vfs/journal_memory.h"

#include "common/base/shared_bytes.h"

#include <fcntl.h>
#include <kj/debug.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <ranges>

namespace dfs {
namespace {

class Unmapper final : public kj::ArrayDisposer {
  void disposeImpl(void* first, size_t, size_t count, size_t, void (*)(void*)) const override {
    munmap(first, count);
  }
};
const Unmapper kUnmapper;

}  // namespace

JournalMemory::JournalMemory(kj::AutoCloseFd inherited) : file_(kj::mv(inherited)) {
  if (file_ == nullptr) file_ = kj::AutoCloseFd(memfd_create("dfs-journal", MFD_CLOEXEC));
  if (file_ == nullptr) KJ_FAIL_SYSCALL("memfd_create", errno);
  struct stat st {};
  KJ_SYSCALL(fstat(file_, &st));
  fileBytes_ = inheritedBytes_ = st.st_size;
}

kj::Array<kj::byte> JournalMemory::receiveBuffer() {
  return shareOrCopy(unusedExtent(kExtentBytes)->second.mapping);
}

kj::Array<kj::byte> JournalMemory::store(kj::ArrayPtr<const kj::byte> bytes) {
  auto size = static_cast<uint32_t>(bytes.size());
  if (auto extent = extentOf(bytes.begin()); extent != extents_.end() && size > kExtentBytes / 2)
    return arrayIn(extent, static_cast<uint32_t>(bytes.begin() - extent->first), size);
  kj::Array<kj::byte> stored;
  if (size > kExtentBytes / 2) {
    stored =
        arrayIn(unusedExtent((size + kExtentBytes - 1) / kExtentBytes * kExtentBytes), 0, size);
  } else {
    if (open_ == nullptr || openBytes_ + size > kExtentBytes) {
      open_ = unusedExtent(kExtentBytes)->first;
      openBytes_ = 0;
    }
    stored = arrayIn(extents_.find(open_), std::exchange(openBytes_, openBytes_ + size), size);
  }
  memcpy(stored.begin(), bytes.begin(), size);
  return stored;
}

kj::Array<kj::byte> JournalMemory::adopt(Place place, uint32_t bytes) {
  KJ_REQUIRE(place.extent + place.extentBytes <= fileBytes_ &&
                 uint64_t{place.within} + bytes <= place.extentBytes,
             "the writes that the crashed process has left are damaged");
  auto known = addresses_.find(place.extent);
  auto extent = known == addresses_.end() ? mapExtent(place.extent, place.extentBytes)
                                          : extents_.find(known->second);
  return arrayIn(extent, place.within, bytes);
}

JournalMemory::Place JournalMemory::placeOf(kj::ArrayPtr<const kj::byte> stored) const {
  auto& [address, extent] = *extentOf(stored.begin());
  return {extent.offset, extent.bytes, static_cast<uint32_t>(stored.begin() - address)};
}

void JournalMemory::trim() {
  auto unmapped = std::erase_if(unused_, [this](kj::byte* address) {
    if (!isSoleOwner(extents_.at(address).mapping)) return false;
    addresses_.erase(extents_.extract(address).mapped().offset);
    return true;
  });
  if (std::exchange(inheritedBytes_, 0) == 0 && unmapped == 0) return;
  auto release = [this](uint64_t from, uint64_t end) {
    if (from == end) return;
    KJ_SYSCALL(fallocate(file_, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                         static_cast<off_t>(from), static_cast<off_t>(end - from)));
  };
  uint64_t end = 0;
  for (auto [offset, address] : addresses_)
    release(std::exchange(end, offset + extents_.at(address).bytes), offset);
  release(end, fileBytes_);
}

JournalMemory::Extents::iterator JournalMemory::unusedExtent(uint32_t bytes) {
  for (auto* address : unused_ | std::views::reverse) {
    auto extent = extents_.find(address);
    if (extent->second.bytes == bytes && isSoleOwner(extent->second.mapping)) return extent;
  }
  uint64_t end = inheritedBytes_;
  for (auto one = addresses_.lower_bound(end); one != addresses_.end(); ++one) {
    if (one->first - end >= bytes) break;
    end = one->first + extents_.at(one->second).bytes;
  }
  if (end + bytes > fileBytes_) {
    KJ_SYSCALL(ftruncate(file_, static_cast<off_t>(end + bytes)));
    fileBytes_ = end + bytes;
  }
  return mapExtent(end, bytes);
}

JournalMemory::Extents::iterator JournalMemory::mapExtent(uint64_t offset, uint32_t bytes) {
  // If a process is killed in a page fault while it reads a request, the kernel fails the request.
  void* mapped = mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_POPULATE, file_,
                      static_cast<off_t>(offset));
  if (mapped == MAP_FAILED) KJ_FAIL_SYSCALL("mmap", errno, bytes);
  auto* address = addresses_[offset] = static_cast<kj::byte*>(mapped);
  unused_.push_back(address);
  auto mapping = makeShared({address, bytes, kUnmapper});
  return extents_.emplace(address, Extent{offset, bytes, kj::mv(mapping)}).first;
}

JournalMemory::Extents::iterator JournalMemory::extentOf(const void* address) const {
  auto next = extents_.upper_bound(static_cast<kj::byte*>(const_cast<void*>(address)));
  if (next == extents_.begin()) return extents_.end();
  auto extent = std::prev(next);
  return std::less<const void*>()(address, extent->second.mapping.end()) ? extent : extents_.end();
}

kj::Array<kj::byte> JournalMemory::arrayIn(Extents::iterator extent, uint32_t within,
                                           size_t bytes) {
  if (extent->second.arrays++ == 0) {
    usedBytes_ += extent->second.bytes;
    std::erase(unused_, extent->first);
  }
  storedBytes_ += bytes;
  return {extent->first + within, bytes, *this};
}

void JournalMemory::disposeImpl(void* first, size_t, size_t count, size_t, void (*)(void*)) const {
  auto& [address, extent] = *extentOf(first);
  storedBytes_ -= count;
  if (--extent.arrays != 0) return;
  usedBytes_ -= extent.bytes;
  if (address == open_) open_ = nullptr;
  unused_.push_back(address);
}

}  // namespace dfs
