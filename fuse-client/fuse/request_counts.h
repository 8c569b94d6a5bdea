#pragma once
// How many requests of each kind the kernel has sent.
//
// Thread: the loop's. Owner: FuseChannel.

#include "common/async/waiting.h"

#include <array>
#include <cstdint>
#include <map>
#include <string>

namespace dfs {

class RequestCounts {
 public:
  struct Last {
    uint32_t opcode = 0;
    uint64_t node = 0;  // the kernel's number of the inode
    std::string_view lockWait = {};  // the whole request, if it is a SETLKW, while it is dispatched
    uint64_t unique = 0;             // the kernel's number of the request
  };
  void came(uint32_t opcode, uint64_t node, std::string_view lockWait = {}, uint64_t unique = 0) {
    ++counts_[opcode < counts_.size() ? opcode : 0];
    last_ = {opcode, node, lockWait, unique};
    if (++all_ == awaited_) reached_.wake();
  }
  uint64_t all() const { return all_; }
  kj::Promise<void> after(uint64_t more) {
    // When so many more have come. For one waiter at a time.
    awaited_ = all_ + more;
    return reached_.next();
  }
  const Last& last() const { return last_; }
  static const char* nameOf(uint32_t opcode);
  std::map<std::string, uint64_t> byKind() const;  // only those that have come

 private:
  std::array<uint64_t, 64> counts_{};
  Last last_;
  uint64_t all_ = 0, awaited_ = 0;
  Signal reached_;
};

}  // namespace dfs
