#pragma once
// Runs one sync at a time. A sync that is under way may have begun before what a caller wants covered, so all who come meanwhile share
// the next one.
//
// Thread: the loop's. Owner: whoever syncs.
// Invariant: a sync that was asked for runs to its end, also if its callers have gone.

#include "common/async/task.h"
#include "common/base/outcome.h"

#include <kj/function.h>

namespace dfs::block {

class SharedSync {
 public:
  explicit SharedSync(kj::Function<kj::Promise<Errno>()> sync) : sync_(kj::mv(sync)) {}
  KJ_DISALLOW_COPY(SharedSync);

  kj::Promise<Errno> next();  // one that begins after this call

 private:
  bool idle() const { return current_ == nullptr; }
  kj::Promise<Errno> current() { return KJ_ASSERT_NONNULL(current_).addBranch(); }
  Task<Errno> run();

  kj::Function<kj::Promise<Errno>()> sync_;
  kj::Maybe<kj::ForkedPromise<Errno>> current_;
  kj::Maybe<kj::ForkedPromise<Errno>> next_;
  kj::Maybe<kj::ForkedPromise<Errno>> last_;  // run() must not drop the promise that owns it
};

}  // namespace dfs::block
