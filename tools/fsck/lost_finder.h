#pragma once
// Finds the files whose data cannot be read, for `dfs lost` (J9). It compares the rows with the
// stores page by page, so its memory does not grow with the cluster's data.
//
// Thread: main's. Owner: the command; the client outlives it. Errors: thrown, as ClusterClient's.
// Invariant: a loss is certain only if its chain had one epoch before and after its stores were asked.

#include "tools/admin/cluster_client.h"
#include "tools/fsck/losses.h"

namespace dfs {

struct LostFile {
  fsck::Loss loss;
  std::vector<std::string> names = {};      // from the cluster's root; at most 256
  std::vector<std::string> snapshots = {};  // DIR/.snap/NAME/... for each that has the row
  std::optional<std::string> deletedAs = {};
  // If history has it: its last path, or "" if that is unknown. A removed file that only awaits its
  // last close (G4) has none.
};

class LostFinder {
 public:
  static constexpr size_t kBatchMax = 256;  // for check() and describe()

  explicit LostFinder(ClusterClient& cluster) : cluster_(cluster) {}

  void scan(fsck::LossSet& into);
  void scan(ChainId chain, fsck::LossSet& into);

  std::vector<fsck::Loss> check(std::vector<fsck::Loss> rows);
  // Asks the stores now, and returns those that cannot be read, in order of block.
  std::vector<LostFile> describe(const std::vector<fsck::Loss>& losses);
  // In the same order. A file that no longer has the row gets no names.

  using Stores =
      std::map<std::string, std::string>;  // the word that commands take for each; its name
  const Stores& awaitedStores() const { return awaited_; }
  // They may have data that check() could not reach.

 private:
  using Losses = std::vector<fsck::Loss>;

  void scanRange(BlockUse after, BlockId last, fsck::LossSet& into);
  Losses compare(Losses rows);  // with the stores of the current view
  void list(const NodeInfo& node, const Losses& rows);
  void confirmColdLosses(const ChainInfo& chain, const Losses& rows);
  void spareSetAside(Losses& losses);  // they ascend by block
  std::set<BlockId> setAsideAt(schema::StoreAdmin::Client admin, const std::set<BlockId>& blocks);
  void askStore(NodeId id, kj::FunctionParam<void(schema::StoreAdmin::Client)> questions);
  // Unless it is offline or silent. If they throw, it is silent from then on.
  bool isAboutToServe(ChainId id) const;
  void noteAwaited(ChainId id);
  void noteAwaited(NodeId id);

  ClusterClient& cluster_;
  fsck::Picture picture_;  // its stores have only the blocks of one chain and batch
  Stores awaited_;
  uint32_t pauses_ = 0;
};

void toWire(const BlockUse& row, schema::Admin::BlockUse::Builder b);

}  // namespace dfs
