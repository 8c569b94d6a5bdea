#pragma once
// Writes that are answered before the storage daemons have them: how much of that there may be, over
// all files of the mount, and when they go. Whoever finds no room is answered as soon as there is some, in order of
// arrival, or when it is done, whatever comes first.
//
// Thread: the loop's. Owner: FileTable, for longer than any Place.
// Invariant: places that were answered have at most kBytesMax, and begin in at most kBlocksMax blocks.

#include "common/async/waiting.h"
#include "common/base/env.h"
#include "common/base/ids.h"
#include "common/base/limits.h"

#include <kj/common.h>
#include <kj/function.h>

#include <list>
#include <map>

namespace dfs {

class WriteWindow {
 public:
  // A block takes kWriteBytesMax per round trip, so a stream needs several blocks in flight.
  static constexpr uint64_t kBytesMax = 16U << 20;
  static constexpr uint64_t kPlaceBytesMin = 4096;  // for the memory that any write takes
  static constexpr uint32_t kBlocksMax = 256;
  using Block = std::pair<InodeId, uint64_t>;  // with its index in the file

  class Place {
    // Of one write, from when it may be answered until it is done.
   public:
    Place(WriteWindow& window, Block block, uint64_t bytes, kj::Function<void()> answer);
    ~Place() noexcept(false);
    KJ_DISALLOW_COPY(Place);

   private:
    friend class WriteWindow;
    WriteWindow& window_;
    const Block block_;
    const uint64_t bytes_;
    kj::Function<void()> answer_;
    bool answered_ = false;
    std::list<Place*>::iterator at_;  // while it is not answered
  };

  explicit WriteWindow(Clock& clock) : clock_(clock) {}
  KJ_DISALLOW_COPY(WriteWindow);

  kj::Promise<void> departure(uint64_t since);
  // For a small write that was answered: it goes together with others, after kTogetherMs at the latest. One by one they cost three times
  // as much, for the ways from thread to thread. since: hurries() when it came.
  static constexpr uint64_t kHurried = UINT64_MAX;  // since, of one whose program waits
  void hurry();
  // Somebody waits for one of them: all go now.
  uint64_t hurries() const { return hurries_; }

 private:
  void pump();
  void depart();  // those that wait now; the next ones wait for company again

  Clock& clock_;
  uint32_t gathered_ = 0;  // they wait to depart
  kj::Promise<void> due_ = nullptr;
  Signal departs_;
  uint64_t hurries_ = 0;
  uint64_t bytes_ = 0;
  std::map<Block, uint32_t> places_;  // that were answered
  std::list<Place*> waiting_;
};

}  // namespace dfs
