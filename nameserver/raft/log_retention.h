#pragma once
// How much of the log the leader keeps for members that are behind, so that they need no snapshot, or no second one.
//
// Thread: the loop's. Owner: RaftReplicator.

#include "nameserver/raft/configuration.h"

#include <algorithm>
#include <map>
#include <optional>

namespace dfs {

class LogRetention {
 public:
  void snapshotTaken(MemberId member, uint64_t index, uint64_t nowMs) {
    // Again with each piece: the member will go on from the last.
    snapshots_[member] = {index, nowMs + kLoadMs};
  }
  bool resyncs(MemberId member) const { return snapshots_.contains(member); }
  bool anyResyncs() const { return !snapshots_.empty(); }

  void lead(std::map<MemberId, uint64_t> matchIndexes) {
    // Of the other members; call again whenever they change.
    matchIndexes_ = std::move(matchIndexes);
  }
  void stopLeading() {
    matchIndexes_.reset();
    snapshots_.clear();
  }
  void follow(uint64_t leaderKeepsFrom) { leaderKeepsFrom_ = leaderKeepsFrom; }

  uint64_t keepFrom(uint64_t nowMs) {
    // The entries above it are still needed. Followers keep what the leader keeps: one of them will be the next.
    if (!matchIndexes_) return leaderKeepsFrom_;
    auto acknowledged = *matchIndexes_;
    std::erase_if(snapshots_, [&](auto& one) {
      auto found = acknowledged.find(one.first);
      bool loaded = found != acknowledged.end() && found->second >= one.second.index;
      return loaded || nowMs > one.second.untilMs;
    });
    for (auto& [member, snapshot] : snapshots_) acknowledged[member] = snapshot.index;
    uint64_t least = UINT64_MAX;
    for (auto [member, index] : acknowledged) least = std::min(least, index);
    return least;
  }

 private:
  static constexpr uint64_t kLoadMs = 6 * 3'600'000;  // enough for a billion files
  struct Snapshot {
    uint64_t index;
    uint64_t untilMs;
  };
  std::map<MemberId, Snapshot> snapshots_;
  std::optional<std::map<MemberId, uint64_t>> matchIndexes_;  // while this member leads
  uint64_t leaderKeepsFrom_ = 0;
};

}  // namespace dfs
