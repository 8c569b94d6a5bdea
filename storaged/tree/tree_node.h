#pragma once
// A node of the tree, as it is stored: its level (0 for a leaf), then its entries in key order. In
// a branch, an entry's value refers to a child, and its key is that child's lowest key.
//
// Thread: any; immutable.

#include "storaged/tree/mirrored_pages.h"

#include <memory>
#include <string_view>

namespace dfs::block {

inline constexpr size_t kTreeKeyBytesMax = 255;

struct TreeEntry {
  std::string key;
  std::string value;
  size_t storedBytes() const;
};

struct ChildRef {
  PageRef first;
  uint16_t bytes;
  // The child's size, capped at one page. It tells whether the child has room without reading it.
};
std::string encode(const ChildRef& child);
ChildRef decodeChild(std::string_view value);

class TreeNode {
 public:
  static std::string encode(uint8_t level, kj::ArrayPtr<const TreeEntry> entries);
  explicit TreeNode(Blob blob);

  uint8_t level() const { return static_cast<uint8_t>(blob_.bytes[0]); }
  size_t size() const { return offsets_.size(); }
  std::string_view key(size_t i) const;
  std::string_view value(size_t i) const;
  PageRef child(size_t i) const { return decodeChild(value(i)).first; }
  std::vector<TreeEntry> entries() const;

  size_t lowerBound(std::string_view wanted) const;
  size_t childFor(std::string_view wanted) const;
  const Blob& blob() const { return blob_; }
  const std::vector<PageRef>& pages() const { return blob_.pages; }
  size_t memoryBytes() const { return 256 + blob_.bytes.capacity() + 4 * offsets_.capacity(); }

 private:
  Blob blob_;
  std::vector<uint32_t> offsets_;
};

using NodePtr = std::shared_ptr<const TreeNode>;

}  // namespace dfs::block
