#pragma once
// Measures how much history each consumer has on a class of stores that is short of space (J8).
//
// Between complete scans only new entries are read. A complete scan, which also notices what has
// expired or moved, is repeated only after a change, and takes a bounded share of the time.
//
// Thread: the loop's. Owner: Expiry; it outlives its promise.

#include "nameserver/cluster/cluster_roles.h"
#include "nameserver/session/space/history_shares.h"

namespace dfs {

class ClassHistory {
 public:
  ClassHistory(Clock& clock, Queries& queries, ViewSource& cluster, StorageClass storageClass)
      : clock_(clock), queries_(queries), cluster_(cluster), class_(storageClass) {}
  KJ_DISALLOW_COPY(ClassHistory);

  Task<void> refresh();  // REQUIRES: no other call of this is in progress.
  void forget() { measured_.reset(); }

  HistoryShares shares() const { return measured_ ? measured_->shares : HistoryShares(); }
  uint64_t bytes();
  // Returns a rough upper bound of the history on this class, or the bytes of all history while
  // nothing is measured.

 private:
  using State = std::tuple<uint64_t, uint64_t, uint64_t>;
  // History's entries and bytes, and the version of the cluster view.
  struct Measured {
    HistoryShares shares;
    State scanned;  // at the start of the last complete scan
    uint64_t nextScanMs = 0;
    uint64_t upTo = 0, bytesOfAll = 0;
    // PastSums::last and PastSums::bytes at the start of the last scan.
    uint64_t refreshedMs = 0;
  };

  Task<uint64_t> scan(uint64_t after, HistoryShares& into);  // returns the number of steps

  Clock& clock_;
  Queries& queries_;
  ViewSource& cluster_;
  const StorageClass class_;
  std::optional<Measured> measured_;
};

}  // namespace dfs
