#pragma once
// Tracks the progress of the work of healing.h for status reports: when it began, how long it will
// take, and why it is stuck.
//
// Thread: the loop's; values. Times are bootMs.

#include "nameserver/cluster/healing.h"

#include <optional>

namespace dfs {

class MoveProgress {
 public:
  void see(const Work& work, uint64_t nowMs);

  const Work& work() const { return work_; }
  uint64_t sinceMs() const { return sinceMs_; }
  bool stands() const { return work_.why != Obstacle::NONE && work_.stuck == work_.chains; }
  std::optional<uint64_t> secondsLeft() const;
  // Extrapolates from the speed so far. Returns nothing if a move is stuck or nothing has moved.

  std::string text() const;  // For example "1.2 GiB remaining, about 2 min left".

 private:
  Work work_;
  uint64_t sinceMs_ = 0, seenMs_ = 0;
  uint64_t fromMs_ = 0, fromBytes_ = 0;  // The point from which the speed is measured.
};

struct Moves {
  // The progress of each kind of work in Healing.
  std::map<NodeId, MoveProgress> ofStore;
  MoveProgress lacking, evening, rebuilding;
  std::optional<uint64_t> tookHistoryMs;
  // The last time that a plan had Healing::takesHistory set.

  void see(const Healing& healing, uint64_t nowMs);
};

const char* unitsOf(const Work& work);  // Returns "chains", "stripes" or "chains and stripes".

struct ObstacleWords {
  const char* reason;
  const char* advice;
};
ObstacleWords wordsOf(Obstacle obstacle);

}  // namespace dfs
