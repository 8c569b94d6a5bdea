#pragma once
// Counts the kernel's requests by kind.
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
    uint64_t node = 0;  // The FUSE node id.
    std::string_view lockWait = {};
    // For a SETLKW, the whole request. It is valid only while the request is being dispatched.

    uint64_t unique = 0;  // The kernel's number of the request.
  };
  void came(uint32_t opcode, uint64_t node, std::string_view lockWait = {}, uint64_t unique = 0) {
    ++counts_[opcode < counts_.size() ? opcode : 0];
    last_ = {opcode, node, lockWait, unique};
    if (++all_ == awaited_) reached_.wake();
  }
  uint64_t all() const { return all_; }
  kj::Promise<void> after(uint64_t more) {
    // Resolves when `more` further requests have arrived. It supports one waiter at a time.
    awaited_ = all_ + more;
    return reached_.next();
  }
  const Last& last() const { return last_; }
  static const char* nameOf(uint32_t opcode);
  std::map<std::string, uint64_t> byKind() const;  // Omits the kinds that have not occurred.

 private:
  std::array<uint64_t, 64> counts_{};
  Last last_;
  uint64_t all_ = 0, awaited_ = 0;
  Signal reached_;
};

}  // namespace dfs
