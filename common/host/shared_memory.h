#pragma once
// A mapped memfd: memory that outlives this process while another one has the descriptor.
//
// Thread: its owner's. The calls throw if there is no memory.

#include <kj/io.h>

namespace dfs {

class SharedMemory {
 public:
  explicit SharedMemory(const char* name);      // Creates empty memory. /proc shows the name.
  explicit SharedMemory(kj::AutoCloseFd file);  // Maps an existing memfd with its contents.
  ~SharedMemory() noexcept(false);
  KJ_DISALLOW_COPY(SharedMemory);

  int fd() const { return file_; }
  kj::byte* data() const { return data_; }
  size_t size() const { return size_; }
  void reserve(size_t bytes);  // Extends the memory with zeros, and may move data().

 private:
  void map(size_t bytes);

  kj::AutoCloseFd file_;
  kj::byte* data_ = nullptr;
  size_t size_ = 0;
};

}  // namespace dfs
