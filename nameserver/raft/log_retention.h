#pragma once
// Decides how much of the log the leader keeps for members that are behind, so that they need no
// snapshot, or no second snapshot.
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
    // Call this again with each piece that is sent, since the member will continue from the index
    // of the last piece.
    snapshots_[member] = {index, nowMs + kLoadMs};
  }
  bool resyncs(MemberId member) const { return snapshots_.contains(member); }
  bool anyResyncs() const { return !snapshots_.empty(); }

  void lead(std::map<MemberId, uint64_t> matchIndexes) {
    // Takes the match indexes of the other members. Call this again whenever they change.
    matchIndexes_ = std::move(matchIndexes);
  }
  void stopLeading() {
    matchIndexes_.reset();
    snapshots_.clear();
  }
  void follow(uint64_t leaderKeepsFrom) { leaderKeepsFrom_ = leaderKeepsFrom; }

  uint64_t keepFrom(uint64_t nowMs) {
    // Returns the index above which entries are still needed. Followers keep what the leader keeps,
    // because one of them will be the next leader.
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
  static constexpr uint64_t kLoadMs = 6 * 3'600'000;  // Enough time to load a billion files.
  struct Snapshot {
    uint64_t index;
    uint64_t untilMs;
  };
  std::map<MemberId, Snapshot> snapshots_;
  std::optional<std::map<MemberId, uint64_t>> matchIndexes_;  // Set while this member leads.
  uint64_t leaderKeepsFrom_ = 0;
};

}  // namespace dfs
