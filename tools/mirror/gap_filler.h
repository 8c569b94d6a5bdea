#pragma once
// After the steps of an update, fetches whole the files in which the mirror has gaps (E13). They are
// built in a parking directory, where an interrupted update finds them again, and get their names last.
//
// Thread: the loop's. Owner: the round; it outlives its promises, and its arguments outlive it.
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
  // update: as for StepApplier.
  KJ_DISALLOW_COPY(GapFiller);

  bool isParked(const MirrorGap& gap) const {
    return parking_.hasName(gap.path.substr(1, gap.path.find('/', 1) - 1));
  }
  Task<void> fetch(const MirrorGaps& gaps);  // which outlive the promise
  Task<MirrorGaps> install(MirrorGaps gaps);
  // Also puts placeholders where there are no contents, and syncs. Returns the gaps that remain.
  // The update cannot be resumed from its middle: it replaces the names of a file one by one.

 private:
  Task<HeldInode> parked();
  Task<std::optional<HeldInode>> findParked(std::string name);
  Task<void> fetchBatch(std::vector<const MirrorGap*> batch);
  Task<bool> receiveFile(std::string name, std::string path);  // false: the source cannot read it
  Task<std::optional<HeldInode>> placeholderFor(MirrorGap gap);
  void check(const std::string& path, Errno err) const;

  MirrorDirectory& directory_;
  MirrorChannel& channel_;
  MirrorObserver& observer_;
  Parking parking_;
  std::optional<HeldInode> parked_;
};

}  // namespace dfs
