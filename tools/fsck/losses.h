#pragma once
// Which rows cannot be read, and whether their data is gone for certain (J9).
//
// Thread: any; values only.

#include "tools/fsck/picture.h"

#include <optional>
#include <tuple>

namespace dfs::fsck {

struct Loss {
  enum Holder : uint8_t { LIVE, SNAPSHOT, HISTORY };  // LIVE: snapshots may have the row too
  BlockUse row;
  Holder holder = LIVE;
  bool isCertain = false;  // otherwise a store that is not in service may have the data
  uint32_t readable = 0;   // bytes at the start of the block
  uint64_t bytes = 0;      // that cannot be read; in a LossSet, of all of the file's rows
  bool isSetAside = false;  // it is not certain, because a store keeps another version (C17)
};

std::optional<Loss> lossOf(const Picture& picture, Loss row);
// By the picture's view and stores; a member that it lacks counts as unreachable. None: a serving
// member has the row's data. Of `row`, only the row and the holder are used.
// A cold block is judged by its head and its stripe, and is lost only if it is among `undecodable`.

class LossSet {
  // One loss for each file and holder; for snapshots, one for each block, as they may differ in
  // them. It keeps the first `sizeMax` after `after`, so that several scans list any number.
 public:
  using Key = std::tuple<InodeId, Loss::Holder, BlockId>;

  explicit LossSet(size_t sizeMax, std::optional<Key> after = {})
      : sizeMax_(sizeMax), after_(kj::mv(after)) {}

  void add(const Loss& loss);  // of a file's rows, the worst one represents it
  const std::map<Key, Loss>& all() const { return all_; }
  std::optional<Key> next() const;  // `after` for the next scan; none: nothing was left out

 private:
  size_t sizeMax_;
  std::optional<Key> after_;
  std::map<Key, Loss> all_;
  bool isCut_ = false;
};

}  // namespace dfs::fsck
