#pragma once
// Lists the block versions that stores have set aside (C17) or rolled back (B14), with the files
// that they belong to.
//
// Thread: main's. Errors: thrown, as ClusterClient's.

#include "tools/dfs/verb.h"

namespace dfs {

struct VersionPlace {
  // A block map entry of a live file that references the block.
  std::string path;  // From the cluster's root.
  InodeId ino;
  uint64_t offset = 0;  // The block's offset in the file.
  uint32_t end = 0;
};

struct SetAsideVersion {
  BlockId block;
  uint64_t epoch = 0;
  uint64_t version = 0;
  bool isRolledBack = false;
  std::vector<VersionPlace> places = {};
  bool hasOtherPlaces = false;  // Files outside the surveyed directory have the block too.

  void toWire(schema::SetAsideVersion::Builder b) const;
};

struct StoreVersions {
  NodeInfo store;
  std::vector<SetAsideVersion> versions;  // Never empty.
};

struct SetAsideSurvey {
  std::vector<StoreVersions> stores;
  std::vector<std::string> down, silent;  // The stores that were not asked, or did not answer.
};

SetAsideSurvey surveySetAside(ClusterClient& cluster, const std::string& top);
// Lists only the versions that belong to the file `top`, or to files below that directory. If `top`
// is empty, it lists all versions, also those without a file.

bool extractSetAside(const std::vector<std::string>& nameservers, const SetAsideSurvey& survey,
                     const std::string& directory, bool blocksOnly);
// Writes the versions into a new local directory. STORE/files/PATH is the file with the store's
// versions in place of the cluster's, and STORE/blocks/NAME holds each version that is in no such
// file. Returns false if some part is missing, which it has reported on standard error.
// REQUIRES: this thread has no event loop yet.

std::string blockFileName(const SetAsideVersion& version);

}  // namespace dfs
