#pragma once
// The set of states in which a file may be: the possible sizes, and the possible values of each
// cell. A cell is 512 equal bytes.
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

  // Each of these applies its change to every state. A new set contains only the empty file.
  void write(uint32_t at, uint32_t count, uint8_t value);
  void append(uint32_t count, uint8_t value);
  void resize(uint32_t size);
  void punch(uint32_t at, uint32_t count);
  void extendTo(uint32_t size) { write(size, 0, 0); }

  void add(const FileStates& other);
  void addPartialGrowth();
  // Also allows every size between the smallest and the largest, and holes beyond the smallest,
  // because blocks are committed in any order.
  bool narrowTo(uint32_t size);
  // Keeps only the states of that size. Returns false, and changes nothing, if there are none.

  uint32_t largest() const { return *sizes_.rbegin(); }
  std::string mismatch(const std::string& bytes) const;
  // Describes how `bytes` differ from the set, or returns "" if they are one of its states.

 private:
  void allow(uint32_t from, uint32_t end, uint8_t value);

  std::set<uint32_t> sizes_{0};
  std::vector<std::bitset<256>> cells_;
  // For each cell below largest(), its values in the states that have this cell.
};

}  // namespace dfs
