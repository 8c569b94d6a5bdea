#pragma once
// Lists the kernel's requests that could not be answered at once, and since when each has waited.
//
// Thread: the loop's. Owner: Serving.

#include "fuse-client/fuse/request_counts.h"

#include <kj/common.h>
#include <kj/timer.h>

#include <list>

namespace dfs {

class OpenRequests {
 public:
  struct One {
    uint32_t opcode;
    uint64_t node;
    // The FUSE node id of the inode, or of the directory if the request is for a new name.

    int32_t tid;
    kj::TimePoint since;
    std::string lockWait;
    // A copy of RequestCounts::Last::lockWait, so that a remount can repeat it.
  };

  class Place {
    // Keeps the most recent request in the list. It is destroyed when that request is answered.
   public:
    Place(OpenRequests& all, int32_t tid, kj::TimePoint now) : all_(all) {
      auto last = all.counts_ == nullptr ? RequestCounts::Last() : KJ_ASSERT_NONNULL(all.counts_).last();
      at_ = all.all_.insert(all.all_.end(),
                            One{last.opcode, last.node, tid, now, std::string(last.lockWait)});
    }
    ~Place() { all_.all_.erase(at_); }
    KJ_DISALLOW_COPY(Place);

   private:
    OpenRequests& all_;
    std::list<One>::iterator at_;
  };

  void countedBy(const RequestCounts& counts) { counts_ = counts; }
  const std::list<One>& all() const { return all_; }  // The oldest comes first.
  kj::Maybe<const RequestCounts&> counts() const { return counts_; }

 private:
  kj::Maybe<const RequestCounts&> counts_;
  std::list<One> all_;
};

}  // namespace dfs
