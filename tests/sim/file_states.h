#pragma once
// The set of states in which a file may be: some sizes, and some values for each cell. A cell is 512 equal bytes.
//
// Thread: any; a value. Sizes, offsets and counts are in cells.

#include <bitset>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace dfs {

class FileStates {
 public:
  static constexpr uint32_t kCellBytes = 512;

  // Each applies the change to every state. A new set has only the empty file.
  void write(uint32_t at, uint32_t count, uint8_t value);
  void append(uint32_t count, uint8_t value);
  void resize(uint32_t size);
  void punch(uint32_t at, uint32_t count);
  void extendTo(uint32_t size) { write(size, 0, 0); }

  void add(const FileStates& other);
  void addPartialGrowth();
  // Any size between the least and the greatest, and holes past the least: blocks are committed in any order.
  bool narrowTo(uint32_t size);  // false: it cannot have that size

  uint32_t largest() const { return *sizes_.rbegin(); }
  std::string mismatch(const std::string& bytes) const;  // empty: they are one of the states

 private:
  void allow(uint32_t from, uint32_t end, uint8_t value);

  std::set<uint32_t> sizes_{0};
  std::vector<std::bitset<256>>
      cells_;  // up to largest(): the values in the states that have the cell
};

}  // namespace dfs
