#pragma once
// The `soft` mount option: a call fails with IO if it takes longer than the timeout. A timeout of 0
// means no limit. With or without the option, a call fails during a Lockout.
//
// Thread: the loop's; a value.

#include "common/async/task.h"
#include "common/base/env.h"
#include "fuse-client/vfs/lockout.h"

namespace dfs {

class SoftTimeout {
 public:
  SoftTimeout(Clock& clock, uint64_t timeoutMs, Lockout& lockout)
      : clock_(clock), timeoutMs_(timeoutMs), lockout_(lockout) {}

  template <typename T> kj::Promise<T> operator()(kj::Promise<T> work) const {
    work = lockout_.guard(kj::mv(work));
    if (timeoutMs_ == 0) return kj::mv(work);
    auto late = clock_.sleep(timeoutMs_).then([]() -> T { return Errno::IO; });
    return work.exclusiveJoin(kj::mv(late));
  }
  template <typename T> kj::Promise<T> operator()(Task<T> work) const {
    return (*this)(kj::Promise<T>(kj::mv(work)));
  }

 private:
  Clock& clock_;
  const uint64_t timeoutMs_;
  Lockout& lockout_;
};

}  // namespace dfs
