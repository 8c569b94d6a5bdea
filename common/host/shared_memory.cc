#include "common/host/shared_memory.h"

#include <kj/debug.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

namespace dfs {

SharedMemory::SharedMemory(const char* name) : file_(memfd_create(name, MFD_CLOEXEC)) {
  if (file_ == nullptr) KJ_FAIL_SYSCALL("memfd_create", errno, name);
}

SharedMemory::SharedMemory(kj::AutoCloseFd file) : file_(kj::mv(file)) {
  struct stat st {};
  KJ_SYSCALL(fstat(file_, &st));
  if (st.st_size > 0) map(st.st_size);
}

SharedMemory::~SharedMemory() noexcept(false) {
  if (data_ != nullptr) munmap(data_, size_);
}

void SharedMemory::reserve(size_t bytes) {
  if (bytes <= size_) return;
  bytes = kj::max(bytes, 2 * size_);  // untouched pages cost nothing
  KJ_SYSCALL(ftruncate(file_, static_cast<off_t>(bytes)));
  map(bytes);
}

void SharedMemory::map(size_t bytes) {
  void* mapped = data_ == nullptr
                     ? mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, file_, 0)
                     : mremap(data_, size_, bytes, MREMAP_MAYMOVE);
  if (mapped == MAP_FAILED) KJ_FAIL_SYSCALL("mmap", errno, bytes);
  data_ = static_cast<kj::byte*>(mapped);
  size_ = bytes;
}

}  // namespace dfs
