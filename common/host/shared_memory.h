#pragma once
// A mapped memfd: memory that outlives this process while another one has the descriptor.
//
// Thread: its owner's. The calls throw if there is no memory.

#include <kj/io.h>

namespace dfs {

class SharedMemory {
 public:
  explicit SharedMemory(const char* name);      // new and empty; /proc shows the name
  explicit SharedMemory(kj::AutoCloseFd file);  // with what it holds
  ~SharedMemory() noexcept(false);
  KJ_DISALLOW_COPY(SharedMemory);

  int fd() const { return file_; }
  kj::byte* data() const { return data_; }
  size_t size() const { return size_; }
  void reserve(size_t bytes);  // adds zeros, and may move data()

 private:
  void map(size_t bytes);

  kj::AutoCloseFd file_;
  kj::byte* data_ = nullptr;
  size_t size_ = 0;
};

}  // namespace dfs
