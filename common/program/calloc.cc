// Replaces the allocator's calloc in all programs. Cap'n Proto takes each outgoing message from it, and jemalloc clears large blocks by
// returning them to the kernel: every page of every block of file data was then faulted in anew.

#include <cerrno>
#include <cstdlib>
#include <cstring>

#if !__has_feature(address_sanitizer) && !__has_feature(thread_sanitizer)

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
extern "C" void* calloc(size_t count, size_t size) noexcept {
  size_t bytes = 0;
  if (__builtin_mul_overflow(count, size, &bytes)) {
    errno = ENOMEM;
    return nullptr;
  }
  void* memory = malloc(bytes);
  if (memory != nullptr) explicit_bzero(memory, bytes);  // memset would be compiled into calloc
  return memory;
}

#endif
