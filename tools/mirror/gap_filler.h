#pragma once
// After the steps of an update, fetches in full the files in which the mirror has gaps (E13). They
// are built in a parking directory, where an interrupted update finds them again, and get their
// names last.
//
// Thread: the loop's.
// Owner: the round. The object outlives its promises, and its arguments outlive it.
// Errors: thrown as failCommand() does.

#include "tools/mirror/channel.h"
#include "tools/mirror/copy.h"
#include "tools/mirror/gaps.h"
#include "tools/mirror/inode_writer.h"
#include "tools/mirror/parking.h"

namespace dfs {

class GapFiller {
 public:
  GapFiller(MirrorDirectory& directory, MirrorChannel& channel, MirrorObserver& observer,
            uint64_t update)
      : directory_(directory),
        channel_(channel),
        observer_(observer),
        parking_(directory, ~update) {}
  // `update` has the same meaning as for StepApplier.

  KJ_DISALLOW_COPY(GapFiller);

  bool isParked(const MirrorGap& gap) const {
    return parking_.hasName(gap.path.substr(1, gap.path.find('/', 1) - 1));
  }
  Task<void> fetch(const MirrorGaps& gaps);  // REQUIRES: `gaps` outlives the promise.
  Task<MirrorGaps> install(MirrorGaps gaps);
  // Gives the fetched files their names, puts placeholders where there are no contents, and syncs.
  // Returns the gaps that remain. An update that is interrupted here cannot be resumed, because the
  // names of a file are replaced one by one.

 private:
  Task<HeldInode> parked();
  Task<std::optional<HeldInode>> findParked(std::string name);
  Task<void> fetchBatch(std::vector<const MirrorGap*> batch);
  Task<bool> receiveFile(std::string name, std::string path);
  // Returns false if the source cannot read the file.

  Task<std::optional<HeldInode>> placeholderFor(MirrorGap gap);
  void check(const std::string& path, Errno err) const;

  MirrorDirectory& directory_;
  MirrorChannel& channel_;
  MirrorObserver& observer_;
  Parking parking_;
  std::optional<HeldInode> parked_;
};

}  // namespace dfs
