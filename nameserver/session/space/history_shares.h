#pragma once
// How much history each consumer has, and how much of it each gives up when space is short (P4).
//
// Thread: the loop's. Owner: a coroutine of Expiry. Memory grows with the number of consumers and
// retention rules, not with that of entries.

#include "common/cluster/view.h"
#include "nameserver/meta/history/past.h"

#include <set>
#include <tuple>

namespace dfs {

struct HistoryConsumer {
  InodeId quota;     // the nearest with a byte limit; 0: none
  uint32_t uid = 0;  // of the file's owner

  bool operator<(const HistoryConsumer& other) const {
    return std::tie(quota, uid) < std::tie(other.quota, other.uid);
  }
};
using HistoryShares = std::map<HistoryConsumer, uint64_t>;  // bytes

enum class HistoryCost { DATA, METADATA };

class HistoryScan {
  // The entries in their grace period, or all others, oldest first. The store may change between calls.
 public:
  struct Entry {
    InodeId ino;
    uint64_t until;
    HistoryConsumer consumer;
    uint64_t bytes;
  };
  HistoryScan(meta::Store store, HistoryCost cost, bool inGrace,
              StorageClass storageClass = StorageClass::ANY, uint64_t after = 0);
  // With a class, only the entries whose removal helps it, each with its bytes there (J8).
  // after: only those that have ended later.
  bool done() const { return heads_.empty() && !unfinished_; }
  std::vector<Entry> next(meta::Store store, const View& view);  // at most kPastPerCommandMax

 private:
  struct Unfinished {
    Entry entry;
    bool freesInode;
    uint64_t nextRow = 0;
  };
  void readRows(meta::Store& store, const View& view, size_t& rowsLeft, std::vector<Entry>& into);

  const HistoryCost cost_;
  const StorageClass class_;
  std::optional<Unfinished> unfinished_;  // a file whose rows are being read
  uint64_t left_;  // so that new entries cannot prolong the scan for ever
  std::set<std::tuple<uint64_t, uint64_t, uint64_t>> heads_;  // until, inode, queue
};

uint64_t totalOf(const HistoryShares& shares);
HistoryShares takeFromLargest(const HistoryShares& shares, uint64_t bytes, uint64_t sparedBytes);
// What each gives up so that the largest become equal. A quota competes as a whole, then its users
// among themselves. Those with at most sparedBytes give nothing, so the sum may fall short.
HistoryShares excessOverQuotas(meta::Store store, const HistoryShares& metadata);  // Q7

}  // namespace dfs
