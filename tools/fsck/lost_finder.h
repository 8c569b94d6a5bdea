#pragma once
// Finds the files whose data cannot be read, for `dfs lost` (J9). It compares the block map entries
// (rows) with the stores page by page, so its memory does not grow with the cluster's data.
//
// Thread: main's. Owner: the command; the client outlives it. Errors: thrown, as ClusterClient's.
// Invariant: a loss is certain only if its chain had the same epoch before and after its stores
// were asked.

#include "tools/admin/cluster_client.h"
#include "tools/fsck/losses.h"

namespace dfs {

struct LostFile {
  fsck::Loss loss;
  std::vector<std::string> names = {};      // At most 256 paths, from the cluster's root.
  std::vector<std::string> snapshots = {};  // DIR/.snap/NAME/... for each snapshot with the row.
  std::optional<std::string> deletedAs = {};
  // If history has the file, its last path, or "" if that is unknown. It is not set for a removed
  // file that only awaits its last close (G4).
};

class LostFinder {
 public:
  static constexpr size_t kBatchMax = 256;  // The most rows for one check() or describe().

  explicit LostFinder(ClusterClient& cluster) : cluster_(cluster) {}

  void scan(fsck::LossSet& into);
  void scan(ChainId chain, fsck::LossSet& into);

  std::vector<fsck::Loss> check(std::vector<fsck::Loss> rows);
  // Asks the stores now, and returns the rows that cannot be read, sorted by block.

  std::vector<LostFile> describe(const std::vector<fsck::Loss>& losses);
  // Returns the files in the order of `losses`. A file that no longer has the row gets no names.

  using Stores = std::map<std::string, std::string>;
  // Maps the argument by which commands identify a store to the store's name.

  const Stores& awaitedStores() const { return awaited_; }
  // Returns the stores that may have data that check() could not reach.

 private:
  using Losses = std::vector<fsck::Loss>;

  void scanRange(BlockUse after, BlockId last, fsck::LossSet& into);
  Losses compare(Losses rows);  // Compares the rows with the stores of the current view.
  void list(const NodeInfo& node, const Losses& rows);
  void confirmColdLosses(const ChainInfo& chain, const Losses& rows);
  void spareSetAside(Losses& losses);  // REQUIRES: `losses` is sorted by block.
  std::set<BlockId> setAsideAt(schema::StoreAdmin::Client admin, const std::set<BlockId>& blocks);
  void askStore(NodeId id, kj::FunctionParam<void(schema::StoreAdmin::Client)> questions);
  // Does nothing if the store is offline or has failed to answer before. If `questions` throws, the
  // store counts as silent from then on.

  bool isAboutToServe(ChainId id) const;
  void noteAwaited(ChainId id);
  void noteAwaited(NodeId id);

  ClusterClient& cluster_;
  fsck::Picture picture_;  // Its stores have only the blocks of one chain and batch.
  Stores awaited_;
  uint32_t pauses_ = 0;
};

void toWire(const BlockUse& row, schema::Admin::BlockUse::Builder b);

}  // namespace dfs
