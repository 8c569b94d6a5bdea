#pragma once
// How every kind of upload begins and ends.
//
// Thread: the loop's. Errors: refusals.
// Invariants:
//   1. Token, conditions and locks are checked before the body is taken, and again when the file
//      gets its name.
//   2. Of requests that race under one If-Match, or If-None-Match: *, one wins, whichever gateways
//      they use: a free name is taken by link(), and a taken one is replaced under its turn.
//      The version that was checked goes with the rename, so no mount's change is overwritten (X2).

#include "tools/gateway/routes/call.h"

#include <functional>

namespace dfs::gateway {

Task<Spot> asRead(Call& call, Names names, Spot spot);
// In place of a symbolic link it has what a reader of that path gets, or nothing.

Task<OpenFile> admit(Call& call, Names names, uint64_t bytes = 0);
// The file to write, without a name. bytes: its size if known, to check the quota early.

Task<OpenFile> admitCopy(Call& call, Names names, OpenFile& file, uint64_t bytes);
// The same, filled with the first bytes of `file`. It shares their blocks if its policy allows that.

struct Arrived {
  Attr attr;
  bool replaced;
};
struct Annotation {
  // An extended attribute that describes the contents. The file that is replaced does not pass it on.
  std::string name = {};
  std::function<std::string(const Attr&)> valueFor = {};  // not set: the new file has none
};
Task<Arrived> commit(Call& call, Names names, OpenFile& written, Annotation annotation = {});
// Contents and name are on disk. X-OC-Mtime gives the time. REQUIRES: its writes were answered.

}  // namespace dfs::gateway
