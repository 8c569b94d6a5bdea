#pragma once
// A part is a hidden temporary name for a file or tree that is not in its place yet. A process that
// dies leaves its parts behind. The parts of a command are for its user to remove. A server has a
// PartLog, from which another server can remove them.
//
// Thread: the loop's. The tree outlives each promise.
// Invariant: with a PartLog, each part from beginPart() has a record, which reaches the name server
// before the part does (D3).

#include "fuse-client/paths/tree.h"

#include <string_view>

namespace dfs {

std::string partName(const std::string& name, uint64_t mark);
// Returns a hidden name of at most 255 bytes, which differs for each mark.
bool isPartName(std::string_view name);

struct PartRecord {
  uint64_t mark = 0;  // Random, up to INT64_MAX.
  InodeId directory;
  std::string target;  // The name that the part is to get in `directory`.
  uint32_t uid = 0;    // The user who creates the part.
};

class PartLog {
 public:
  virtual ~PartLog() = default;
  virtual kj::Promise<void> add(PartRecord record) = 0;  // An exception from it ends the operation.
  virtual kj::Promise<void> remove(uint64_t mark) = 0;
};

struct Part {
  Spot spot;
  uint64_t mark = 0;
};

Task<Part> beginPart(Tree& tree, Spot target);  // Picks a free name in the directory of `target`.
void endPart(Tree& tree, const Part& part);
// REQUIRES: nothing has the part's name, and no unanswered command could create it.

Task<Errno> removeAbandonedPart(Tree& root, PartRecord record);
// Removes the part, and succeeds also if it is already gone, so the call may be repeated. If the
// part's creator is still at work, the creator's operation fails, and nothing is lost. Fails with
// NOT_EMPTY if the part has entries that its creator could not remove either; these stay.

}  // namespace dfs
