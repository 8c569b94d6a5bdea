#pragma once
// The record of a store's starts, in the file `incarnation`. It consists of kSawMax + 4 numbers of
// 64 bits, which are written at once and within one sector, and of zeros up to a page:
//   - the incarnation of the last start, twice;
//   - that incarnation once more if the store then stopped cleanly, or else 0;
//   - StoreStart::saw for the next start, padded with zeros;
//   - a checksum.
// A file with a wrong checksum is taken to come from an older daemon, which writes only the first
// two numbers. That incarnation then counts as registered. `incarnation.copy` is written second,
// and is used if `incarnation` is damaged.
//
// Thread: the loop's. Owner: StorageServer.

#include "common/async/task.h"
#include "common/base/env.h"

#include <vector>

namespace dfs {

struct StoreStart {
  uint64_t incarnation = 0;
  // Identifies this start. It is the wall clock in milliseconds, raised if necessary to exceed all
  // earlier incarnations.

  std::vector<uint64_t> saw;
  // The earlier incarnations on this disk: the last one that is known to have registered (1 if
  // there is none), and all later ones, some of which may have registered too. If the name server
  // has recorded none of them, this disk is an outdated copy (C11).
  bool wasClean = false;    // The previous incarnation stopped cleanly.
  bool wasDamaged = false;  // `incarnation` or its copy was damaged.
};

inline constexpr size_t kSawMax = 16;
// Further starts that do not register are not recorded in `saw`.

Task<StoreStart> beginStart(Env* env);
// Records a new start, which is durable when the task resolves. Throws with an error message if the
// file cannot be written.
Task<StoreStart> forgetEarlierStarts(Env* env, StoreStart start);
// Erases the earlier starts from the record, so that the disk counts as outdated (C11). This is for
// a store that has lost updates (B12) or all its data. Throws like beginStart().
Task<Errno> noteRegistered(Env* env, uint64_t incarnation);
// Records that the name server has admitted this incarnation, and clears the mark of lost updates.

Task<Errno> endCleanly(Env* env, StoreStart start, bool registered);
// REQUIRES: all of the store's data is committed and synced.

}  // namespace dfs
