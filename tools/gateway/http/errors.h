#pragma once
// The file system's errors as refusals.
//
// Thread: the loop's.

#include "common/async/task.h"
#include "common/base/outcome.h"
#include "tools/gateway/http/refusal.h"

namespace dfs::gateway {

Refusal refusalOf(Errno err);  // IO, which is also how a wait for servers ends, is 503
[[noreturn]] void refuse(Errno err);
Refusal refusalFor(const kj::Exception& failure);  // logs one that is no refusal

// must(): the value, or a refusal.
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
