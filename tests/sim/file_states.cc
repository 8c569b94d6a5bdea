#include "tests/sim/file_states.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace dfs {

void FileStates::allow(uint32_t from, uint32_t end, uint8_t value) {
  if (cells_.size() < end) cells_.resize(end);
  for (auto i = from; i < end; ++i) cells_[i].set(value);
}

void FileStates::write(uint32_t at, uint32_t count, uint8_t value) {
  auto end = at + count;
  allow(*sizes_.begin(), end, 0);
  for (auto i = at; i < end; ++i) cells_[i].reset().set(value);
  for (auto size : std::exchange(sizes_, {})) sizes_.insert(std::max(size, end));
}

void FileStates::append(uint32_t count, uint8_t value) {
  for (auto size : std::exchange(sizes_, {})) {
    allow(size, size + count, value);
    sizes_.insert(size + count);
  }
}

void FileStates::resize(uint32_t size) {
  extendTo(size);
  sizes_ = {size};
  cells_.resize(size);
}

void FileStates::punch(uint32_t at, uint32_t count) {
  for (auto i = at; i < std::min(at + count, largest()); ++i) cells_[i].reset().set(0);
}

void FileStates::add(const FileStates& other) {
  sizes_.insert(other.sizes_.begin(), other.sizes_.end());
  cells_.resize(largest());
  for (size_t i = 0; i < other.cells_.size(); ++i) cells_[i] |= other.cells_[i];
}

void FileStates::addPartialGrowth() {
  auto least = *sizes_.begin();
  allow(least, largest(), 0);
  for (auto size = least; size < largest(); ++size) sizes_.insert(size);
}

bool FileStates::narrowTo(uint32_t size) {
  if (!sizes_.contains(size)) return false;
  sizes_ = {size};
  cells_.resize(size);
  return true;
}

std::string FileStates::mismatch(const std::string& bytes) const {
  auto size = static_cast<uint32_t>(bytes.size() / kCellBytes);
  if (bytes.size() % kCellBytes != 0 || !sizes_.contains(size)) {
    return std::to_string(bytes.size()) + " bytes, and not " + std::to_string(*sizes_.begin()) +
           " to " + std::to_string(largest()) + " cells";
  }
  for (size_t i = 0; i < size; ++i) {
    const char* cell = bytes.data() + i * kCellBytes;
    auto value = static_cast<uint8_t>(*cell);
    if (memcmp(cell, cell + 1, kCellBytes - 1) != 0)
      return "cell " + std::to_string(i) + " is torn";
    if (!cells_[i][value]) return "cell " + std::to_string(i) + " has " + std::to_string(value);
  }
  return "";
}

}  // namespace dfs
