#pragma once
// Translates the file system's errors into HTTP errors (refusal.h).
//
// Thread: the loop's.

#include "common/async/task.h"
#include "common/base/outcome.h"
#include "tools/gateway/http/refusal.h"

namespace dfs::gateway {

Refusal refusalOf(Errno err);
// IO, which is also the result of a timeout while waiting for servers, becomes 503.

[[noreturn]] void refuse(Errno err);
Refusal refusalFor(const kj::Exception& failure);  // Logs the failure unless it is a Refusal.

// must() returns the value of a successful result, and throws a Refusal for an error.
inline void must(Errno err) {
  if (err != Errno::OK) refuse(err);
}
template <typename T> T must(Outcome<T> outcome) {
  must(outcome.err());
  return kj::mv(*outcome);
}
template <typename T> auto must(kj::Promise<T> promise) {
  return promise.then([](T&& result) { return must(kj::mv(result)); });
}
template <typename T> auto must(Task<T> task) {
  return must(kj::Promise<T>(kj::mv(task)));
}

}  // namespace dfs::gateway
