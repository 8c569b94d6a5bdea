#pragma once
// Records which sessions may cache the files of which directories, without a registration for each
// file (M8). This covers only files with one name.
//
// Thread: the loop's. Owner: Watches.
// Invariant: watchersOf() may name sessions that cache nothing of the file, but omits no session
// that was allowed to cache the file through its directory.

#include "common/base/ids.h"

#include <kj/function.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <unordered_map>
#include <unordered_set>
#include <vector>

namespace dfs {

class DirectoryWatches {
 public:
  using DirectoryOf = kj::Function<InodeId(InodeId)>;
  // Returns the directory of a file with one name, and 0 for any other inode.
  static constexpr size_t kExcludedMin = 16'384;
  // At least so many of the latest excluded files are remembered, and at most twice as many.

  explicit DirectoryWatches(DirectoryOf directoryOf) : directoryOf_(kj::mv(directoryOf)) {}

  void add(SessionId id, InodeId directory);
  void removeAll(SessionId id);
  size_t countOf(SessionId id) const;  // Returns how many directories the session watches.
  size_t size() const { return watchers_.size(); }
  bool isWatched(InodeId directory) const { return watchers_.contains(directory.value); }

  InodeId watchedThrough(SessionId id, InodeId file, InodeId directory = {});
  // Returns the file's directory if the session watches the file through it, and 0 otherwise. Pass
  // `directory` if it is known, to save a lookup.
  std::vector<SessionId> watchersOf(InodeId file);
  void exclude(InodeId file);
  // Stops directories' registrations from covering the file, until later exclusions displace this
  // one (see kExcludedMin).
  // REQUIRES: the file has a registration of its own for each session that may cache it.

 private:
  bool isExcluded(InodeId file) const;

  DirectoryOf directoryOf_;
  std::unordered_map<uint64_t, std::vector<SessionId>> watchers_;  // by directory
  std::map<SessionId, std::unordered_set<uint64_t>> directories_;
  std::unordered_set<uint64_t> excluded_, excludedBefore_;
};

}  // namespace dfs
