#pragma once
// Runs one sync at a time. A sync that is under way may have begun before the writes that a caller
// wants covered, so all callers that arrive meanwhile share the next sync.
//
// Thread: the loop's. Owner: the object that syncs.
// Invariant: a sync that was asked for runs to its end, even if its callers have gone.

#include "common/async/task.h"
#include "common/base/outcome.h"

#include <kj/function.h>

namespace dfs::block {

class SharedSync {
 public:
  explicit SharedSync(kj::Function<kj::Promise<Errno>()> sync) : sync_(kj::mv(sync)) {}
  KJ_DISALLOW_COPY(SharedSync);

  kj::Promise<Errno> next();  // Returns the result of a sync that begins after this call.

 private:
  bool idle() const { return current_ == nullptr; }
  kj::Promise<Errno> current() { return KJ_ASSERT_NONNULL(current_).addBranch(); }
  Task<Errno> run();

  kj::Function<kj::Promise<Errno>()> sync_;
  kj::Maybe<kj::ForkedPromise<Errno>> current_;
  kj::Maybe<kj::ForkedPromise<Errno>> next_;
  kj::Maybe<kj::ForkedPromise<Errno>> last_;
  // Keeps the finished sync, because run() must not drop the promise that owns it.
};

}  // namespace dfs::block
