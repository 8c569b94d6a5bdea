#pragma once
// Parts: hidden names for what is not in its place yet. A process that dies leaves its parts. Those of a command are its user's to
// remove. A server has a PartLog, by which another can do that.
//
// Thread: the loop's. The tree outlives each promise.
// Invariant: with a PartLog, each part from beginPart() has a record. The name server gets the record first (D3).

#include "fuse-client/paths/tree.h"

#include <string_view>

namespace dfs {

std::string partName(const std::string& name, uint64_t mark);
// Hidden, at most 255 bytes, and another for each mark.
bool isPartName(std::string_view name);

struct PartRecord {
  uint64_t mark = 0;  // random, up to INT64_MAX
  InodeId directory;
  std::string target;  // the name that it is to get there
  uint32_t uid = 0;    // of its maker
};

class PartLog {
 public:
  virtual ~PartLog() = default;
  virtual kj::Promise<void> add(PartRecord record) = 0;  // what it throws ends the operation
  virtual kj::Promise<void> remove(uint64_t mark) = 0;
};

struct Part {
  Spot spot;
  uint64_t mark = 0;
};

Task<Part> beginPart(Tree& tree, Spot target);  // a free name in the same directory
void endPart(Tree& tree, const Part& part);
// REQUIRES: nothing has that name, and no unanswered command could make it.

Task<Errno> removeAbandonedPart(Tree& root, PartRecord record);
// OK also if it is gone already. It may be repeated. If its maker is still at work, that fails, and nothing is lost.
// NOT_EMPTY: it has entries that its maker could not remove either, and these stay.

}  // namespace dfs
