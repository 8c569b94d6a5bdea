#pragma once
// Decides which block map entries (rows) cannot be read, and whether their data is gone for certain
// (J9).
//
// Thread: any; values only.

#include "tools/fsck/picture.h"

#include <optional>
#include <tuple>

namespace dfs::fsck {

struct Loss {
  enum Holder : uint8_t { LIVE, SNAPSHOT, HISTORY };  // Snapshots may have a LIVE row too.
  BlockUse row;
  Holder holder = LIVE;
  bool isCertain = false;  // If false, a store that is not in service may have the data.
  uint32_t readable = 0;   // The number of readable bytes at the start of the block.
  uint64_t bytes = 0;  // The unreadable bytes. In a LossSet, the sum over all of the file's rows.
  bool isSetAside = false;  // The loss is uncertain because a store keeps another version (C17).
};

std::optional<Loss> lossOf(const Picture& picture, Loss row);
// Judges a row by the picture's view and stores. A chain member that the picture lacks counts as
// unreachable. Returns nothing if a serving member has the row's data. Of the argument, only the
// fields `row` and `holder` are used. A cold block is judged by its chain's head and its stripe,
// and is lost for certain only if it is in Picture::undecodable.

class LossSet {
  // Holds one loss for each file and holder. For snapshots it holds one for each block, since
  // snapshots may differ in their blocks. It keeps only the first `sizeMax` keys after `after`, so
  // that repeated scans can list any number of losses.
 public:
  using Key = std::tuple<InodeId, Loss::Holder, BlockId>;

  explicit LossSet(size_t sizeMax, std::optional<Key> after = {})
      : sizeMax_(sizeMax), after_(kj::mv(after)) {}

  void add(const Loss& loss);  // The worst of a file's rows represents the file.
  const std::map<Key, Loss>& all() const { return all_; }
  std::optional<Key> next() const;
  // Returns the `after` for the next scan, or nothing if no loss was left out.

 private:
  size_t sizeMax_;
  std::optional<Key> after_;
  std::map<Key, Loss> all_;
  bool isCut_ = false;
};

}  // namespace dfs::fsck
