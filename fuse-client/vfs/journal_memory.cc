#include "fuse-client/vfs/journal_memory.h"

#include "common/base/limits.h"

#include <fcntl.h>
#include <kj/debug.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

namespace dfs {
namespace {

constexpr uint32_t kExtentBytes = kWriteBytesMax;

}  // namespace

JournalMemory::JournalMemory(kj::AutoCloseFd inherited) : file_(kj::mv(inherited)) {
  if (file_ == nullptr) file_ = kj::AutoCloseFd(memfd_create("dfs-journal", MFD_CLOEXEC));
  if (file_ == nullptr) KJ_FAIL_SYSCALL("memfd_create", errno);
  struct stat st {};
  KJ_SYSCALL(fstat(file_, &st));
  fileBytes_ = st.st_size;
  mayHoldGarbage_ = fileBytes_ != 0;
}

JournalMemory::~JournalMemory() noexcept(false) {
  for (auto& [address, extent] : extents_) munmap(address, extent.bytes);
}

kj::Array<kj::byte> JournalMemory::store(kj::ArrayPtr<const kj::byte> bytes) {
  auto size = static_cast<uint32_t>(bytes.size());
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

JournalMemory::Place JournalMemory::placeOf(const kj::Array<kj::byte>& stored) const {
  auto& [address, extent] = *extentOf(stored.begin());
  return {extent.offset, extent.bytes, static_cast<uint32_t>(stored.begin() - address)};
}

void JournalMemory::trim() {
  if (unused_.empty() && !mayHoldGarbage_) return;
  for (auto* address : std::exchange(unused_, {})) {
    auto extent = extents_.extract(address).mapped();
    addresses_.erase(extent.offset);
    munmap(address, extent.bytes);
  }
  auto release = [this](uint64_t from, uint64_t end) {
    if (from == end) return;
    KJ_SYSCALL(fallocate(file_, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                         static_cast<off_t>(from), static_cast<off_t>(end - from)));
  };
  uint64_t end = 0;
  for (auto [offset, address] : addresses_)
    release(std::exchange(end, offset + extents_.at(address).bytes), offset);
  release(end, fileBytes_);
  mayHoldGarbage_ = false;
}

JournalMemory::Extents::iterator JournalMemory::unusedExtent(uint32_t bytes) {
  if (!unused_.empty() && extents_.at(unused_.back()).bytes == bytes) {
    auto extent = extents_.find(unused_.back());
    unused_.pop_back();
    return extent;
  }
  uint64_t end = 0;
  for (auto [offset, address] : addresses_) {
    if (offset - end >= bytes) break;
    end = offset + extents_.at(address).bytes;
  }
  if (end + bytes > fileBytes_) {
    KJ_SYSCALL(ftruncate(file_, static_cast<off_t>(end + bytes)));
    fileBytes_ = end + bytes;
  }
  return mapExtent(end, bytes);
}

JournalMemory::Extents::iterator JournalMemory::mapExtent(uint64_t offset, uint32_t bytes) {
  void* mapped = mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_POPULATE, file_,
                      static_cast<off_t>(offset));
  if (mapped == MAP_FAILED) KJ_FAIL_SYSCALL("mmap", errno, bytes);
  auto* address = addresses_[offset] = static_cast<kj::byte*>(mapped);
  return extents_.emplace(address, Extent{offset, bytes}).first;
}

JournalMemory::Extents::iterator JournalMemory::extentOf(const void* address) const {
  return std::prev(extents_.upper_bound(static_cast<kj::byte*>(const_cast<void*>(address))));
}

kj::Array<kj::byte> JournalMemory::arrayIn(Extents::iterator extent, uint32_t within,
                                           size_t bytes) {
  if (extent->second.arrays++ == 0) usedBytes_ += extent->second.bytes;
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
