#pragma once
// Counts, for each directory with a storage policy, the bytes of its files that lie in other pools
// (J6).
//
// A block counts once for each policy directory in which its file has a name, unless that policy or
// the file's strongest policy accepts it. Directory 0 stands for the default policy. Files under
// /.dfs do not count.
//
// The audit sees each write to the metadata, and requests a scan of the chains in which a count may
// have risen. Chains with misplaced blocks are scanned again after any change. A chain that cannot
// be scanned keeps its last result. Nothing is persisted, and nothing is read until the cluster has
// had a policy.
//
// Thread: the loop's. Owner: BlockSurveys, for one term; it outlives the BlockScanner.
// Invariant: while isScanned() is true for a directory, its counts are not too low, except for
// files that were due to be cold when their chain was last scanned, and have changed since.

#include "common/async/work_budget.h"
#include "nameserver/blocks/block_visitor.h"
#include "nameserver/meta/policy_records.h"

#include <array>

namespace dfs {

struct Misplaced {
  uint64_t bytes = 0;

  uint64_t underReplicatedBytes = 0;
  // The part in chains with fewer replicas than the policy asks for.

  bool operator==(const Misplaced&) const = default;
};

class PolicyAudit final : public BlockVisitor {
 public:
  PolicyAudit(Clock& clock, Queries& queries, ViewSource& cluster);
  KJ_DISALLOW_COPY(PolicyAudit);

  void beforeWrite(meta::Table table, Bytes key, const kj::Maybe<Bytes>& next);

  bool visitsInGracePeriod() const override { return true; }
  void request(ScanRequests& requests) override;
  void begin(ChainId chain) override;
  kj::Promise<void> visit(const ScanPage& page) override;
  void finish(ChainId chain) override;

  using Counts = std::map<InodeId, Misplaced>;
  // By directory. It has only directories with misplaced bytes.

  const Counts& counts() const { return totals_; }
  Misplaced countOf(InodeId directory) const;

  using Tick = uint64_t;  // A logical clock that orders the changes and the passes.
  Tick scannedUpTo();
  // Returns the tick up to which all changes have been scanned. It walks the view, so use one
  // result for many directories.
  bool isScanned(InodeId directory, Tick upTo) const;
  bool isScanned(Tick upTo) const { return upTo >= now_; }  // Answers for all directories.
  bool hasSeenAllChains() { return !isActive_ || scannedUpTo() != 0; }
  // Returns true if each chain has been scanned at least once in this term.

 private:
  struct Tally {
    Tick began = 0;
    uint64_t writes = 0;  // The value of writes_ when the pass began.
    Counts counts = {};

    bool hasUncounted = false;
    // There are misplaced blocks that a link or a rename could bring into a count.

    bool isEmpty() const { return counts.empty() && !hasUncounted; }
  };
  struct Pass {
    Tally tally;
    BlockUse last = {};  // The last use seen, since a range may be shown again.
  };
  struct Chain {
    Tick changed = 0;  // When a count may last have risen.
    Tally finished;
  };
  struct Owners;
  struct Walks;

  void policyChanges(meta::Store& store, InodeId directory, bool isRemoved);
  void rowAdded(meta::Store& store, InodeId ino, uint64_t index, Bytes value);
  void nameErased(meta::Store& store, InodeId ino, InodeId parent);
  void nameAdded(meta::Store& store, InodeId ino, InodeId parent);
  void chainChanges(meta::Store& store, ChainId id, Bytes next);
  void followReplicaCount();
  void doubtEverything() { allChainsChanged_ = allDirectoriesChanged_ = ++now_; }
  std::optional<Tick> outdatedPass(ChainId id);
  // Returns when the chain's last pass began if that pass is outdated, or nullopt if it is current.

  Task<void> count(const ScanPage& page, PoolId pool, uint8_t replicas);
  Task<Owners> ownersOf(InodeId file, Walks& walks);  // count() owns `walks`.
  void forget(InodeId directory);

  Clock& clock_;
  Queries& queries_;
  ViewSource& cluster_;
  WorkBudget slices_;
  bool isActive_ = false;  // The cluster has had a policy.
  uint8_t usualReplicas_ = 0;
  uint64_t writes_ = 0;  // Counts the writes of block map entries, names and policies.
  Tick now_ = 0, allChainsChanged_ = 0, allDirectoriesChanged_ = 0;

  Tick misplacedMoved_ = 0;
  // When misplaced blocks may last have moved to another directory. It outdates only the chains
  // that have such blocks.

  std::map<InodeId, Tick> directoryChanged_;  // Kept until all chains are current.
  std::map<ChainId, Chain> chains_;
  std::map<ChainId, Pass> passes_;
  std::set<ChainId> withMisplaced_;  // According to their last finished pass.
  Counts totals_;

  std::array<std::pair<InodeId, InodeId>, 2> erasedNames_;
  // The last two erased names, each as inode and directory.

  std::pair<InodeId, StoragePolicy> lastWritten_;
  // Caches the policy of the file written last. Valid until a name or a policy changes.
};

}  // namespace dfs
