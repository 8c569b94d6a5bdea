#pragma once
// Remembers the large directories whose last listing used only the names. The kernel always asks
// for attributes with the first part of a listing, and for the later parts only if the program uses
// them. The attributes of the first part cost more than all the names, so the next listing of such
// a directory omits them. A wrong guess costs one LOOKUP for each entry of that part, once.
//
// Thread: the loop's. Owner: FuseOps. Directories are identified by their FUSE node ids.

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
