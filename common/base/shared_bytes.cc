#include "common/base/shared_bytes.h"

#include "common/base/aligned_bytes.h"

#include <algorithm>
#include <map>
#include <mutex>

namespace dfs {
namespace {

class SharedBuffers final : public kj::ArrayDisposer {
 public:
  kj::Array<kj::byte> add(kj::Array<kj::byte> memory, size_t size) {
    auto* end = memory.end();
    std::lock_guard lock(mutex_);
    byEnd_.emplace(end, Buffer{kj::mv(memory), 1});
    return {end - size, size, *this};
  }

  kj::Array<kj::byte> tryShare(kj::ArrayPtr<const kj::byte> bytes) {
    std::lock_guard lock(mutex_);
    auto* buffer = containing(bytes.begin());
    if (buffer == nullptr || bytes.size() < buffer->memory.size() / 2) return nullptr;
    ++buffer->owners;
    return {const_cast<kj::byte*>(bytes.begin()), bytes.size(), *this};
  }

  size_t owners(const void* address) const {
    std::lock_guard lock(mutex_);
    auto* buffer = containing(address);
    return buffer == nullptr ? 1 : buffer->owners;
  }

 private:
  struct Buffer {
    kj::Array<kj::byte> memory;
    size_t owners;
  };

  Buffer* containing(const void* address) const {
    auto found = byEnd_.upper_bound(address);
    bool inside = found != byEnd_.end() && found->second.memory.begin() <= address;
    return inside ? &found->second : nullptr;
  }

  void disposeImpl(void* first, size_t, size_t, size_t, void (*)(void*)) const override {
    std::lock_guard lock(mutex_);
    auto found = byEnd_.upper_bound(first);
    if (--found->second.owners == 0) byEnd_.erase(found);
  }

  mutable std::mutex mutex_;
  mutable std::map<const void*, Buffer> byEnd_;
};

SharedBuffers& sharedBuffers() {
  static auto* all = new SharedBuffers();  // never destroyed: threads may be at work during exit()
  return *all;
}

}  // namespace

kj::Array<kj::byte> sharedBytes(size_t size) {
  if (size < kSharedBytesMin) return kj::heapArray<kj::byte>(size);
  return sharedBuffers().add(alignedBytes((size + kUnitBytes - 1) / kUnitBytes * kUnitBytes), size);
}

kj::Array<kj::byte> makeShared(kj::Array<kj::byte> memory) {
  auto size = memory.size();
  return sharedBuffers().add(kj::mv(memory), size);
}

kj::Array<kj::byte> shareOrCopy(kj::ArrayPtr<const kj::byte> bytes) {
  if (bytes.size() >= kSharedBytesMin) {
    auto shared = sharedBuffers().tryShare(bytes);
    if (shared != nullptr) return shared;
  }
  auto copy = sharedBytes(bytes.size());
  std::copy(bytes.begin(), bytes.end(), copy.begin());
  return copy;
}

bool isSoleOwner(const kj::Array<kj::byte>& array) {
  return sharedBuffers().owners(array.begin()) == 1;
}

}  // namespace dfs
