#pragma once
// Caches one inode's extended attributes as the name server has reported them: values, absences,
// and the list of names.
//
// Thread: the loop's; a value. Owner: MetadataCache.
// Invariant: bytes() <= kBytesMax. What does not fit is not kept.

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace dfs {

class CachedXattrs {
 public:
  using Value = std::optional<std::string>;  // Null means that there is no such attribute.
  using Names = std::vector<std::string>;
  // The names in all namespaces, regardless of who may see them.

  static constexpr size_t kBytesMax = 16U << 10;

  const Value* value(const std::string& name) const {
    // Returns null if the value is not known.
    auto found = values_.find(name);
    if (found != values_.end()) return &found->second;
    static const Value absent;
    return names_ && std::ranges::find(*names_, name) == names_->end() ? &absent : nullptr;
  }
  const std::optional<Names>& names() const { return names_; }
  size_t bytes() const { return bytes_; }  // Returns the approximate memory use.

  void putValue(const std::string& name, const Value& value) {
    if (!values_.contains(name) && reserve(kEntryBytes + name.size() + (value ? value->size() : 0)))
      values_.emplace(name, value);
  }
  void putNames(const Names& names) {
    size_t bytes = 0;
    for (const auto& name : names) bytes += kEntryBytes + name.size();
    if (!names_ && reserve(bytes)) names_ = names;
  }

 private:
  static constexpr size_t kEntryBytes = 128;

  bool reserve(size_t bytes) {
    if (bytes_ + bytes > kBytesMax) return false;
    bytes_ += bytes;
    return true;
  }

  std::map<std::string, Value> values_;
  std::optional<Names> names_;
  size_t bytes_ = kEntryBytes;
};

}  // namespace dfs
