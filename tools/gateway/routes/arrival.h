#pragma once
// The steps with which every kind of upload begins and ends.
//
// Thread: the loop's. Errors: thrown as a Refusal.
// Invariants:
//   1. Token, conditions and locks are checked before the body is taken, and again when the file
//      gets its name.
//   2. Of the requests that race under one If-Match, or If-None-Match: *, one wins, whichever
//      gateways they use. A free name is taken by link(), and a taken one is replaced under the
//      name's lock (state/turn.h). The rename carries the version that was checked, so no mount's
//      change is overwritten (X2).

#include "tools/gateway/routes/call.h"

#include <functional>

namespace dfs::gateway {

Task<Spot> asRead(Call& call, Names names, Spot spot);
// If `spot` holds a symbolic link, returns it with the inode that a reader of that path gets, or
// with no inode if the link leads nowhere. Other spots are returned unchanged.

Task<OpenFile> admit(Call& call, Names names, uint64_t bytes = 0);
// Returns the file to write, which has no name yet. `bytes` is its size if known, to check the
// quota early.

Task<OpenFile> admitCopy(Call& call, Names names, OpenFile& file, uint64_t bytes);
// Works like admit(), and fills the new file with the first `bytes` of `file`. The two share their
// blocks if the new file's policy allows that.

struct Arrived {
  Attr attr;
  bool replaced;
};
struct Annotation {
  // An extended attribute that describes the contents. The new file does not inherit it from the
  // file that it replaces.
  std::string name = {};
  std::function<std::string(const Attr&)> valueFor = {};
  // If this is not set, the new file has no such attribute.
};
Task<Arrived> commit(Call& call, Names names, OpenFile& written, Annotation annotation = {});
// Gives the file its name, and resolves when contents and name are on disk. The header X-OC-Mtime
// sets the mtime. REQUIRES: all writes to the file have completed.

}  // namespace dfs::gateway
