#pragma once
// What small writes have put in place since the last sync began. If that is little, a sync writes it into the intent log too, and has no
// other file to sync.
//
// Thread: the loop's. Owner: DiskBlockStore.

#include "storaged/block/format.h"

#include <map>
#include <string>
#include <utility>

namespace dfs::block {

class SmallWrites {
 public:
  static constexpr uint32_t kUnitsMax = 32;
  struct Unit {
    uint64_t sum;
    std::string bytes;  // without the zeros at the end
  };
  using Units = std::map<std::pair<BlockId, uint32_t>, Unit>;

  bool empty() const { return !tooMuch_ && units_.empty(); }
  void add(BlockId block, uint32_t unit, uint64_t sum, Bytes bytes) {
    // Of a whole unit, as it lies there now. It replaces what was added of it before.
    if (tooMuch_) return;
    size_t size = bytes.size();
    while (size > 0 && bytes[size - 1] == 0) --size;
    std::string kept(reinterpret_cast<const char*>(bytes.begin()), size);
    if (holdsIntentMagic(bytesOf(kept))) return addMuch();
    units_[{block, unit}] = {sum, std::move(kept)};
    if (units_.size() > kUnitsMax) addMuch();
  }
  void addMuch() {  // or what the log cannot restore: the next sync is one of the segments
    tooMuch_ = true;
    units_.clear();
  }
  kj::Maybe<Units> take() {
    // What came since the last call; null: too much.
    auto units = std::exchange(units_, {});
    if (std::exchange(tooMuch_, false)) return nullptr;
    return kj::mv(units);
  }

 private:
  bool tooMuch_ = false;
  Units units_;
};

}  // namespace dfs::block
