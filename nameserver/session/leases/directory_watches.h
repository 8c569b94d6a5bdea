#pragma once
// Which sessions may cache the files of which directories, without a record for each file (M8). Only files with one name count.
//
// Thread: the loop's. Owner: Watches.
// Invariant: watchersOf() may name sessions that have nothing of the file, and omits none that was told of it through its directory.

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
  using DirectoryOf = kj::Function<InodeId(InodeId)>;  // 0 unless it is a file with one name
  static constexpr size_t kExcludedMin = 16'384;  // so many are remembered, or up to twice that

  explicit DirectoryWatches(DirectoryOf directoryOf) : directoryOf_(kj::mv(directoryOf)) {}

  void add(SessionId id, InodeId directory);
  void removeAll(SessionId id);
  size_t countOf(SessionId id) const;
  size_t size() const { return watchers_.size(); }
  bool isWatched(InodeId directory) const { return watchers_.contains(directory.value); }

  InodeId watchedThrough(SessionId id, InodeId file, InodeId directory = {});
  // Its directory, if that session watches the file there; else 0. directory: if the caller knows it.
  std::vector<SessionId> watchersOf(InodeId file);
  void exclude(InodeId file);
  // For some time no directory stands for it. REQUIRES: it has a record of its own for each session that may cache it.

 private:
  bool isExcluded(InodeId file) const;

  DirectoryOf directoryOf_;
  std::unordered_map<uint64_t, std::vector<SessionId>> watchers_;  // by directory
  std::map<SessionId, std::unordered_set<uint64_t>> directories_;
  std::unordered_set<uint64_t> excluded_, excludedBefore_;
};

}  // namespace dfs
