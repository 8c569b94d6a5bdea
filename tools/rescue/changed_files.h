#pragma once
// Lists the files of a loaded backup whose blocks were written after the backup (H7).
//
// Thread: main's, outside the loop.

#include "common/base/env.h"
#include "nameserver/meta/block_uses.h"

#include <string>
#include <vector>

namespace dfs {

inline constexpr const char* kModifiedInPlace =
    "modified in place since the backup: it may mix old and new contents";
inline constexpr const char* kOverwrittenInSnapshot =
    "overwritten after the restored metadata was saved: these parts of the snapshot are lost";

void listChangedFiles(Env& env, kj::WaitScope& scope, Kv& names,
                      const std::vector<std::string>& paths);
// Prints the list on stdout, and changes nothing. It reads those of `paths` that are directories of
// stopped stores, asks the other stores at the addresses in the backup, and names the stores that
// it could not check.

}  // namespace dfs
