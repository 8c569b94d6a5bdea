#pragma once
// A bitmap of the pages that are in use in a tree's files. It is stored with every commit.
//
// Thread: any. Owner: BTree.

#include "storaged/tree/mirrored_pages.h"

#include <bit>

namespace dfs::block {

class UsedPages {
 public:
  explicit UsedPages(std::string stored = std::string(1, (1 << kSuperblockPages) - 1))
      : bits_(kj::mv(stored)) {}

  uint32_t take() {
    // Allocates the lowest free page, so that the files can shrink.
    while (searchFrom_ < bits_.size() && bits_[searchFrom_] == '\xff') ++searchFrom_;
    if (searchFrom_ == bits_.size()) bits_.push_back(0);
    auto bit = std::countr_one(static_cast<uint8_t>(bits_[searchFrom_]));
    bits_[searchFrom_] = static_cast<char>(bits_[searchFrom_] | 1 << bit);
    return static_cast<uint32_t>(searchFrom_ * 8 + bit);
  }
  void release(const std::vector<uint32_t>& pages) {
    for (auto page : pages) {
      bits_[page / 8] = static_cast<char>(bits_[page / 8] & ~(1 << page % 8));
      searchFrom_ = std::min<size_t>(searchFrom_, page / 8);
    }
    while (bits_.back() == 0) bits_.pop_back();
  }

  uint32_t end() const {  // Returns the number of the last used page plus one.
    return static_cast<uint32_t>(bits_.size() * 8 -
                                 std::countl_zero(static_cast<uint8_t>(bits_.back())));
  }
  const std::string& stored() const { return bits_; }

 private:
  std::string bits_;  // The last byte is never 0.
  size_t searchFrom_ = 0;
};

}  // namespace dfs::block
