#include "common/storage/lmdb_format.h"

#include "common/base/checksum.h"
#include "common/storage/overlay_kv.h"

#include <bit>

namespace dfs::lmdb {
namespace {

static_assert(sizeof(size_t) == 8 && std::endian::native == std::endian::little);

bool isFreeList(Bytes value, uint64_t lastPage) {
  // A count, and that many page numbers in descending order.
  if (value.size() < 8) return false;
  auto count = load<uint64_t>(value.begin());
  if (count >= value.size() / 8) return false;
  for (uint64_t i = 1, above = lastPage + 1; i <= count; ++i) {
    auto page = load<uint64_t>(value.begin() + 8 * i);
    if (page < kMetaPages || page >= above) return false;
    above = page;
  }
  return true;
}

bool nodesFill(const Page& page) {
  size_t filled = 0, size = page.bytes.size();
  for (unsigned i = 0; i < page.count(); ++i) {
    auto offset = page.offset(i);
    if (offset < page.nodesBegin() || offset + kNodeHeaderBytes > size) return false;
    auto node = page.node(i);
    auto bytes = kNodeHeaderBytes + node.key().size();
    if (page.kind() == kLeafPage) bytes += node.overflows() ? 8 : node.valueBytes();
    if (offset + bytes > size) return false;
    filled += bytes + bytes % 2;
  }
  return filled == size - page.nodesBegin();
}

bool ascends(const Tree& tree, const Page& page, unsigned i) {
  if (tree.id != kFreeTree) return i == page.firstKey() || page.key(i - 1) < page.key(i);
  auto txn = [&page](unsigned at) { return load<uint64_t>(page.node(at).key().begin()); };
  return page.key(i).size() == 8 && (i == page.firstKey() || txn(i - 1) < txn(i));
}

}  // namespace

bool Meta::isWellFormed(uint64_t number) const {
  constexpr uint32_t kMagic = 0xbeefc0de, kVersion = 1;
  Page page{{bytes, sizeof bytes}};
  return page.number() == number && page.kind() == kMetaPage &&
         load<uint32_t>(bytes + 16) == kMagic && load<uint32_t>(bytes + 20) == kVersion &&
         std::has_single_bit(pageBytes()) && pageBytes() >= 4096 && pageBytes() <= 32768 &&
         load<uint16_t>(mainTree().begin() + 4) == 0 && (txn() == 0 || txn() % 2 == number);
}

uint64_t Meta::sum() const {
  return checksum({freeTree().begin(), 2 * kTreeRecordBytes + 8});
}

Tree treeOf(uint8_t id, Bytes record, uint64_t lastPage) {
  return {id, load<uint16_t>(record.begin() + 6), load<uint64_t>(record.begin() + 40), lastPage};
}

bool isWellFormed(const Tree& tree, const Page& page) {
  if (page.offsetsEnd() <= kPageHeaderBytes || page.offsetsEnd() % 2 != 0 ||
      page.offsetsEnd() > page.nodesBegin() || page.nodesBegin() > page.bytes.size() ||
      !nodesFill(page)) {
    return false;
  }
  for (unsigned i = page.firstKey(); i < page.count(); ++i) {
    if (!ascends(tree, page, i)) return false;
    if (page.kind() != kLeafPage) continue;
    auto node = page.node(i);
    bool flagsFit =
        tree.id == kMainTree ? node.flags() == kTreeNode : node.flags() <= kOverflowNode;
    if (!flagsFit) return false;
    if (!node.overflows() && !isWellFormed(tree, node.key(), node.inlineValue())) return false;
  }
  return true;
}

bool isWellFormed(const Tree& tree, Bytes key, Bytes value) {
  if (tree.id == kFreeTree) return isFreeList(value, tree.lastPage);
  if (tree.id != kMainTree) return isSealed(tree.id, key, value);
  return value.size() == kTreeRecordBytes && load<uint16_t>(value.begin() + 4) == 0;  // no flags
}

}  // namespace dfs::lmdb
