#pragma once
// Computes how much history each consumer has, and how much of it each gives up when space is short
// (P4).
//
// Thread: the loop's. Owner: a coroutine of Expiry. Memory grows with the number of consumers and
// retention rules, not with that of entries.

#include "common/cluster/view.h"
#include "nameserver/meta/history/past.h"

#include <set>
#include <tuple>

namespace dfs {

struct HistoryConsumer {
  InodeId quota;     // The nearest quota over the entry, or 0 if there is none.
  uint32_t uid = 0;  // The file's owner.

  bool operator<(const HistoryConsumer& other) const {
    return std::tie(quota, uid) < std::tie(other.quota, other.uid);
  }
};
using HistoryShares = std::map<HistoryConsumer, uint64_t>;  // bytes

enum class HistoryCost { DATA, METADATA };

class HistoryScan {
  // Iterates over the history entries that are in their grace period, or over all others, oldest
  // first. The metadata store may change between calls.
 public:
  struct Entry {
    InodeId ino;
    uint64_t until;  // When the entry ended, in nanoseconds since 1970.
    HistoryConsumer consumer;
    uint64_t bytes;
  };
  HistoryScan(meta::Store store, HistoryCost cost, bool inGrace,
              StorageClass storageClass = StorageClass::ANY, uint64_t after = 0);
  // With a storage class, the scan yields only the entries whose removal helps that class, each
  // with its bytes there (J8). With `after`, it yields only the entries that have ended later.
  bool done() const { return heads_.empty() && !unfinished_; }
  std::vector<Entry> next(meta::Store store, const View& view);
  // Returns at most kPastPerCommandMax entries.

 private:
  struct Unfinished {
    Entry entry;
    bool freesInode;
    uint64_t nextRow = 0;
  };
  void readRows(meta::Store& store, const View& view, size_t& rowsLeft, std::vector<Entry>& into);

  const HistoryCost cost_;
  const StorageClass class_;
  std::optional<Unfinished> unfinished_;  // A file whose block map is being read.
  uint64_t left_;
  // Limits the entries still to read, so that new entries cannot prolong the scan for ever.
  std::set<std::tuple<uint64_t, uint64_t, uint64_t>> heads_;
  // The next entry of each expiry queue, as (until, inode, queue).
};

uint64_t totalOf(const HistoryShares& shares);
HistoryShares takeFromLargest(const HistoryShares& shares, uint64_t bytes, uint64_t sparedBytes);
// Returns what each consumer gives up, such that the largest shares become equal. A quota competes
// as a whole, then its users among themselves. Consumers with at most `sparedBytes` give up
// nothing, so the sum may fall short of `bytes`.
HistoryShares excessOverQuotas(meta::Store store, const HistoryShares& metadata);
// Returns what each consumer gives up where a quota's history has more metadata than allowed (Q7).

}  // namespace dfs
