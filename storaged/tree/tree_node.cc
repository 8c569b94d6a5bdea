#include "storaged/tree/tree_node.h"

#include "common/base/identity.h"
#include "storaged/tree/codec.h"

#include <algorithm>

namespace dfs::block {
namespace {

constexpr uint8_t kLongValue = 255;  // in place of a value's size, which follows in 4 bytes

Bytes getEntryValue(Decoder& from) {
  from.getBytes(from.get<uint8_t>());
  uint32_t size = from.get<uint8_t>();
  return from.getBytes(size == kLongValue ? from.get<uint32_t>() : size);
}

}  // namespace

size_t TreeEntry::storedBytes() const {
  return key.size() + value.size() + (value.size() < kLongValue ? 2 : 6);
}

std::string encode(const ChildRef& child) {
  return Encoder().put(child.first.page).put(child.first.checksum).put(child.bytes).finish();
}

ChildRef decodeChild(std::string_view value) {
  Decoder from(asBytes(value));
  return {{from.get<uint32_t>(), from.get<uint64_t>()}, from.get<uint16_t>()};
}

std::string TreeNode::encode(uint8_t level, kj::ArrayPtr<const TreeEntry> entries) {
  Encoder to;
  to.put(level);
  for (const auto& [key, value] : entries) {
    KJ_REQUIRE(key.size() <= kTreeKeyBytesMax, "a key of the block index is too long");
    to.put<uint8_t>(key.size()).putBytes(bytesOf(key));
    to.put<uint8_t>(std::min<size_t>(value.size(), kLongValue));
    if (value.size() >= kLongValue) to.put<uint32_t>(value.size());
    to.putBytes(bytesOf(value));
  }
  return to.finish();
}

TreeNode::TreeNode(Blob blob) : blob_(kj::mv(blob)) {
  blob_.bytes.shrink_to_fit();
  auto all = bytesOf(blob_.bytes);
  Decoder from(all);
  for (const auto* at = from.getBytes(1).end(); !from.atEnd(); at = getEntryValue(from).end())
    offsets_.push_back(static_cast<uint32_t>(at - all.begin()));
}

std::string_view TreeNode::key(size_t i) const {
  const auto* at = blob_.bytes.data() + offsets_[i];
  return {at + 1, static_cast<uint8_t>(*at)};
}

std::string_view TreeNode::value(size_t i) const {
  Decoder from(asBytes(std::string_view(blob_.bytes).substr(offsets_[i])));
  auto bytes = getEntryValue(from).asChars();
  return {bytes.begin(), bytes.size()};
}

std::vector<TreeEntry> TreeNode::entries() const {
  std::vector<TreeEntry> all;
  all.reserve(size());
  for (size_t i = 0; i < size(); ++i) all.push_back({std::string(key(i)), std::string(value(i))});
  return all;
}

size_t TreeNode::lowerBound(std::string_view wanted) const {
  auto isBelow = [&](const uint32_t& offset) { return key(&offset - offsets_.data()) < wanted; };
  return std::partition_point(offsets_.begin(), offsets_.end(), isBelow) - offsets_.begin();
}

size_t TreeNode::childFor(std::string_view wanted) const {
  auto i = lowerBound(wanted);
  return i == 0 || (i < size() && key(i) == wanted) ? i : i - 1;
}

}  // namespace dfs::block
