#pragma once
// A history about the blocks of files: random contents, truncation, and the space on the stores.

#include "tests/sim/history.h"

namespace dfs {

struct BlockHistory : History {
  static constexpr uint32_t kBlock = 256U << 10;
  using File = Vfs::Created;

  explicit BlockHistory(uint32_t nameServers = 1)
      : History({.replicas = 2, .blockBytes = kBlock, .nameservers = nameServers}) {}

  std::string put(const File& file, uint64_t offset, size_t bytes, bool durable = true) {
    // Client 0 writes random bytes, which are returned.
    std::string text(bytes, 0);
    for (auto& c : text) c = static_cast<char>(world.random.next());
    auto data = kj::heapArray(reinterpret_cast<const kj::byte*>(text.data()), bytes);
    WriteHow how;
    how.durable = durable;
    EXPECT_TRUE(get(vfs(0).write(file.opened.handle, offset, kj::mv(data), how, nullptr)).ok());
    return text;
  }
  void resize(const File& file, uint64_t size) {
    SetAttr set{.size = true, .to = {.size = size}};
    EXPECT_TRUE(get(vfs(0).setattr(file.attr.ino, set, file.opened.handle, {})).ok());
  }
  static std::string textOf(Outcome<kj::Array<kj::byte>> got) {
    return got.ok() ? std::string(got->begin(), got->end()) : nameOf(got.err()).cStr();
  }
};

}  // namespace dfs
