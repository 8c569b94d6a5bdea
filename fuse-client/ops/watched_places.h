#pragma once
// Knows which files the change feed's subscribers watch, as far as a writer needs to know (I5). A
// wrong answer costs time or changes the order of events, but loses no change.
//
// Thread: the loop's. Owner: WriteReporter.

#include "fuse-client/ops/inode_refs.h"

#include <unordered_set>

namespace dfs {

class WatchedPlaces {
 public:
  WatchedPlaces(Session& session, InodeMap& inodes, InodeRefs& refs, kj::TaskSet& tasks)
      : session_(session), inodes_(inodes), refs_(refs), tasks_(tasks) {}
  KJ_DISALLOW_COPY(WatchedPlaces);

  // Both also return true while the list is being fetched from the name server.
  bool contains(File& file);
  bool containsFilesIn(InodeId directory);

 private:
  bool isCurrent();  // Starts to fetch the list if it is outdated.
  bool covers(InodeId file) const;
  bool coversFilesIn(InodeId directory) const;
  Task<void> fetch();

  Session& session_;
  InodeMap& inodes_;
  InodeRefs& refs_;
  kj::TaskSet& tasks_;
  uint64_t version_ = 0;  // The Session::watchedVersion() of the fields below.
  bool isFetching_ = false;
  bool isAll_ = false;
  std::unordered_set<InodeId> watched_, trees_;
};

}  // namespace dfs
