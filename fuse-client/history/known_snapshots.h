#pragma once
// Caches which snapshots exist. That is safe because the name server invalidates this cache before
// it removes any snapshot (F14).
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
    // `askedIn` is generation() from before the request. The snapshot contains `directory`.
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
    // Returns the attributes of the directory's `.snap`, valid until the next wait. Returns null if
    // they are not cached, or if `.snap` is not known to exist.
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
