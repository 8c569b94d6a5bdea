#pragma once
// How the work of healing.h gets on, for people: since when, how long it will take, why it stands still.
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
  std::optional<uint64_t> secondsLeft()
      const;                 // at the speed so far; nothing while that says nothing
  std::string text() const;  // "1.2 GiB to go, about 2 min left"

 private:
  Work work_;
  uint64_t sinceMs_ = 0, seenMs_ = 0;
  uint64_t fromMs_ = 0, fromBytes_ = 0;  // the speed is that since then
};

struct Moves {
  // As in Healing.
  std::map<NodeId, MoveProgress> ofStore;
  MoveProgress lacking, evening, rebuilding;
  std::optional<uint64_t> tookHistoryMs;  // when a plan last did

  void see(const Healing& healing, uint64_t nowMs);
};

const char* unitsOf(const Work& work);  // "chains", "stripes", or both

struct ObstacleWords {
  const char* reason;
  const char* advice;
};
ObstacleWords wordsOf(Obstacle obstacle);

}  // namespace dfs
