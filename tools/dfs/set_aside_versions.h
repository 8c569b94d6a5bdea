#pragma once
// The versions that stores have set aside (C17) or rolled back (B14), with the files that they belong to.
//
// Thread: main's. Errors: thrown, as ClusterClient's.

#include "tools/dfs/verb.h"

namespace dfs {

struct VersionPlace {
  // A row of a live file that has the block.
  std::string path;  // from the cluster's root
  InodeId ino;
  uint64_t offset = 0;  // of the block in the file
  uint32_t end = 0;
};

struct SetAsideVersion {
  BlockId block;
  uint64_t epoch = 0;
  uint64_t version = 0;
  bool isRolledBack = false;
  std::vector<VersionPlace> places = {};
  bool hasOtherPlaces = false;  // outside the surveyed directory

  void toWire(schema::SetAsideVersion::Builder b) const;
};

struct StoreVersions {
  NodeInfo store;
  std::vector<SetAsideVersion> versions;  // not empty
};

struct SetAsideSurvey {
  std::vector<StoreVersions> stores;
  std::vector<std::string> down, silent;  // stores that were not asked, or did not answer
};

SetAsideSurvey surveySetAside(ClusterClient& cluster, const std::string& top);
// top: only those of that file, or of files below that directory; empty: all, also without a file.

bool extractSetAside(const std::vector<std::string>& nameservers, const SetAsideSurvey& survey,
                     const std::string& directory, bool blocksOnly);
// Into a new local directory: STORE/files/PATH, the file with the store's versions in place of the
// cluster's, and STORE/blocks/NAME for each version that is in no such file. False: some part is
// missing, as was said on standard error. REQUIRES: this thread has no loop yet.

std::string blockFileName(const SetAsideVersion& version);

}  // namespace dfs
