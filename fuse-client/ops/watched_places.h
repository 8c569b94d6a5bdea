#pragma once
// Which files the change feed's subscribers watch, as far as a writer needs to know (I5). A wrong answer costs time or order, but no
// change is lost by it.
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

  // Both are true also while the name server is being asked.
  bool contains(File& file);
  bool containsFilesIn(InodeId directory);

 private:
  bool isCurrent();  // if not, it starts to fetch
  bool covers(InodeId file) const;
  bool coversFilesIn(InodeId directory) const;
  Task<void> fetch();

  Session& session_;
  InodeMap& inodes_;
  InodeRefs& refs_;
  kj::TaskSet& tasks_;
  uint64_t version_ = 0;  // of what follows, as Session::watchedVersion()
  bool isFetching_ = false;
  bool isAll_ = false;
  std::unordered_set<InodeId> watched_, trees_;
};

}  // namespace dfs
