#pragma once
// Work that must run to its end whether or not its result is still wanted.
//
// Thread: the loop's.

#include "common/async/waiting.h"

namespace dfs {

template <typename T> kj::Promise<T> detached(kj::TaskSet& tasks, kj::Promise<T> work) {
  // Dropping the result does not cancel `work`; destroying `tasks` does.
  auto pair = kj::newPromiseAndFulfiller<T>();
  tasks.add(attempt(kj::mv(work)).then([f = kj::mv(pair.fulfiller)](Tried<T>&& tried) mutable {
    KJ_IF_MAYBE(value, tried.value) f->fulfill(kj::mv(*value));
    KJ_IF_MAYBE(failure, tried.failure) f->reject(kj::mv(*failure));
  }));
  return kj::mv(pair.promise);
}

}  // namespace dfs
