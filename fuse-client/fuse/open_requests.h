#pragma once
// The requests of the kernel that could not be answered at once: which calls wait, and since when.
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
    uint64_t node;  // the kernel's number of the inode; of a new name: of its directory
    int32_t tid;
    kj::TimePoint since;
    std::string lockWait;  // as in RequestCounts::Last: a remount repeats it
  };

  class Place {
    // Of the request that came last. Goes when it is answered.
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
  const std::list<One>& all() const { return all_; }  // the oldest first
  kj::Maybe<const RequestCounts&> counts() const { return counts_; }

 private:
  kj::Maybe<const RequestCounts&> counts_;
  std::list<One> all_;
};

}  // namespace dfs
