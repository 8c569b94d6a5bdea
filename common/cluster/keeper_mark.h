#pragma once
// The extended attribute that marks a keeper: an unnamed file whose blocks the newest metadata
// backup may reference (J7). The leader frees such a file only after another backup. PERSISTED.

namespace dfs {

inline constexpr const char* kKeeperMark = "trusted.dfs.keeper";

}  // namespace dfs
