#pragma once
// The snapshots that are known to exist, because the name server tells this client before it removes any (F14).
//
// Thread: the loop's. Owner: PastTree; the MetadataCache outlives it.
// Invariant: a reply counts only if no invalidation was processed since its request was sent.

#include "fuse-client/meta/metadata_cache.h"

#include <set>

namespace dfs {

class KnownSnapshots {
 public:
  explicit KnownSnapshots(MetadataCache& cache) : cache_(cache) {}
  KJ_DISALLOW_COPY(KnownSnapshots);

  uint64_t generation() const { return cache_.snapshotGeneration(); }
  void add(uint64_t askedIn, uint64_t snapshot, InodeId directory) {
    // askedIn: generation() before the request. directory: one that the snapshot contains.
    if (askedIn != generation()) return;
    if (std::exchange(generation_, askedIn) != askedIn || directories_.size() >= kDirectoriesMax) {
      snapshots_.clear();
      directories_.clear();
    }
    snapshots_.insert(snapshot);
    directories_.insert(directory);
  }

  bool exists(uint64_t snapshot) const { return isCurrent() && snapshots_.contains(snapshot); }
  kj::Maybe<schema::Attr::Reader> snapAttributes(InodeId directory) const {
    // Of its `.snap`, until the next wait. Null: they, or its existence, are not known.
    if (!isCurrent() || !directories_.contains(directory)) return nullptr;
    return cache_.attributes(directory);
  }

 private:
  static constexpr size_t kDirectoriesMax = 4096;

  bool isCurrent() const { return generation_ != 0 && generation_ == generation(); }

  MetadataCache& cache_;
  uint64_t generation_ = 0;
  std::set<uint64_t> snapshots_;
  std::set<InodeId> directories_;
};

}  // namespace dfs
