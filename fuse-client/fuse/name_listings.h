#pragma once
// Large directories whose last listing was for the names alone. The kernel always asks for attributes with the first part of a listing,
// and for the rest only if the program uses them. Those of the first part cost more than all the names, so they are left out the next time.
//
// Thread: the loop's. Owner: FuseOps. Directories are named by their FUSE node ids.
// A wrong guess costs a LOOKUP for each entry of that part, once.

#include <cstdint>
#include <unordered_set>

namespace dfs {

class NameListings {
 public:
  void listedNames(uint64_t directory) {
    if (directories_.size() >= kDirectoriesMax) directories_.clear();
    directories_.insert(directory);
  }
  void usedAttributes(uint64_t directory) { directories_.erase(directory); }
  bool contains(uint64_t directory) const { return directories_.contains(directory); }

 private:
  static constexpr size_t kDirectoriesMax = 1024;

  std::unordered_set<uint64_t> directories_;
};

}  // namespace dfs
