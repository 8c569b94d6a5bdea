#pragma once
// The layout of an LMDB file (data version 1, 64 bits, little-endian), as far as DFS uses it. DFS
// has no duplicate keys.
//
// Thread: any. The structures are views of bytes that they do not own.

#include "common/base/kv.h"

#include <cstring>
#include <string_view>

namespace dfs::lmdb {

inline constexpr size_t kPageHeaderBytes = 16;
inline constexpr size_t kNodeHeaderBytes = 8;
inline constexpr size_t kTreeRecordBytes = 48;
inline constexpr uint64_t kNoPage = UINT64_MAX;
inline constexpr uint64_t kMetaPages = 2;
inline constexpr unsigned kDepthMax = 32;
inline constexpr uint16_t kBranchPage = 1, kLeafPage = 2, kOverflowPage = 4, kMetaPage = 8;
inline constexpr uint16_t kOverflowNode = 1, kTreeNode = 2;

// Trees are numbered as the tables of a Kv, followed by LMDB's own two.
inline constexpr uint8_t kFreeTree = kKvTablesMax;      // transaction -> the pages that it freed
inline constexpr uint8_t kMainTree = kKvTablesMax + 1;  // name of a table -> its tree
inline constexpr uint8_t kTrees = kKvTablesMax + 2;

template <typename T> T load(const kj::byte* at) {
  T value;
  memcpy(&value, at, sizeof value);
  return value;
}

inline std::string_view ordered(Bytes key) {
  return {reinterpret_cast<const char*>(key.begin()), key.size()};
}

struct Tree {
  uint8_t id = 0;
  unsigned depth = 0;  // At depth 1 the root is a leaf.
  uint64_t root = kNoPage;
  uint64_t lastPage = 0;  // The file's last page, in the transaction that has this tree.
};

struct Node {
  const kj::byte* at;

  uint16_t flags() const { return load<uint16_t>(at + 4); }
  Bytes key() const { return {at + kNodeHeaderBytes, load<uint16_t>(at + 6)}; }
  uint64_t child() const { return load<uint32_t>(at) | uint64_t(flags()) << 32; }
  // Only for a node of a branch page.

  // The rest is only for a node of a leaf page.
  size_t valueBytes() const { return load<uint32_t>(at); }
  bool overflows() const { return (flags() & kOverflowNode) != 0; }
  Bytes inlineValue() const { return {key().end(), valueBytes()}; }
  uint64_t overflowPage() const { return load<uint64_t>(key().end()); }
};

struct Page {
  Bytes bytes;

  uint64_t number() const { return load<uint64_t>(bytes.begin()); }
  uint16_t kind() const { return load<uint16_t>(bytes.begin() + 10) & 0x6f; }
  uint32_t overflowPages() const { return load<uint32_t>(bytes.begin() + 12); }
  size_t offsetsEnd() const { return load<uint16_t>(bytes.begin() + 12); }
  size_t nodesBegin() const { return load<uint16_t>(bytes.begin() + 14); }
  unsigned count() const { return (offsetsEnd() - kPageHeaderBytes) / 2; }
  size_t offset(unsigned i) const {
    return load<uint16_t>(bytes.begin() + kPageHeaderBytes + 2 * i);
  }
  Node node(unsigned i) const { return {bytes.begin() + offset(i)}; }
  std::string_view key(unsigned i) const { return ordered(node(i).key()); }
  unsigned firstKey() const { return kind() == kBranchPage ? 1 : 0; }
  // Returns the index of the first node with a key. The first node of a branch page has none.
};

struct Meta {
  // The start of page 0 or 1. Transaction N writes page N % 2.
  kj::byte bytes[152];

  bool isWellFormed(uint64_t number) const;
  uint32_t pageBytes() const { return load<uint32_t>(bytes + 40); }
  Bytes freeTree() const { return {bytes + 40, kTreeRecordBytes}; }
  Bytes mainTree() const { return {bytes + 88, kTreeRecordBytes}; }
  uint64_t lastPage() const { return load<uint64_t>(bytes + 136); }
  uint64_t txn() const { return load<uint64_t>(bytes + 144); }
  uint64_t sum() const;  // Returns a checksum of the tree records and of the last page's number.
};

Tree treeOf(uint8_t id, Bytes record, uint64_t lastPage);

// These check what can be checked without a page's checksum. They accept any bytes.
bool isWellFormed(const Tree& tree, const Page& page);
// Checks a branch or leaf page: its nodes fill it exactly, its keys ascend, and its inline values
// are well formed.

bool isWellFormed(const Tree& tree, Bytes key, Bytes value);

}  // namespace dfs::lmdb
