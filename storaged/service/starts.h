#pragma once
// The starts of a store as its disk remembers them: the file `incarnation`, kSawMax + 4 numbers of 64 bits, written at once and within
// one sector, and zeros up to a page. The incarnation of the last start, twice; the same once more if that start ended cleanly, else 0;
// the `saw` of the next start, filled with zeros; a checksum. A file whose checksum is wrong is an older daemon's, which knows the first two
// alone: they are taken for a registered one. `incarnation.copy` is written after it, and counts if it is damaged.
//
// Thread: the loop's. Owner: StorageServer.

#include "common/async/task.h"
#include "common/base/env.h"

#include <vector>

namespace dfs {

struct StoreStart {
  uint64_t incarnation = 0;  // of this start: the wall clock in milliseconds, but above all before
  std::vector<uint64_t> saw;
  // What had started on this disk before: the last that is known to have registered (1: none), and those since, of
  // which some may have. If the name server's record names none of them the disk is older than that (C11).
  bool wasClean = false;  // the last start ended cleanly
  bool wasDamaged = false;  // one of the two files
};

inline constexpr size_t kSawMax = 16;  // further starts that do not register are not remembered

Task<StoreStart> beginStart(Env* env);
// Durable when it resolves. Throws with a sentence if the disk does not take it.
Task<StoreStart> forgetEarlierStarts(Env* env, StoreStart start);
// For a store that has lost updates (B12) or all it had: from now on it is an older disk. Throws likewise.
Task<Errno> noteRegistered(
    Env* env, uint64_t incarnation);  // the name server has admitted it, whatever it had lost
Task<Errno> endCleanly(Env* env, StoreStart start, bool registered);
// REQUIRES: all that the store has is committed and synced.

}  // namespace dfs
