#pragma once
// The error messages for calls of Quotas or Snapshots that the cluster refuses.
//
// Thread: the loop's. The job outlives the promise. Errors: thrown as failCommand() does.

#include "fuse-client/paths/snapshot_search.h"
#include "tools/files/job.h"

#include <initializer_list>

namespace dfs {

using Reasons = std::initializer_list<std::pair<Errno, const char*>>;

void explainRefusal(const Operand& operand, Errno err, Reasons reasons = {});
// Throws unless `err` is OK. `reasons` has the messages for errors with a special meaning in the
// failed call.

Task<void> requireAdministrator(Job& job, Operand operand, const char* action);
// Throws (denied) unless the user is an administrator. `action` goes into the message, and is like
// "change policies".

inline constexpr const char* kWhoTakesSnapshots =
    "only its owner can take snapshots of it, and only an administrator where a quota applies "
    "or retention is enforced";

void explainNoSnapshot(const Operand& operand, Errno err);
// Throws unless `err`, the result of Snapshots::create(), is OK.

Task<NearbySnapshots> snapshotsNear(Job& job, Operand operand);
// Calls findSnapshots(), and throws if that fails.

[[noreturn]] void failNoSnapshot(const Operand& operand, const std::string& name);

template <typename T>
kj::Promise<T> unlessRefused(Job& job, kj::Promise<Outcome<T>> asked, Operand operand) {
  kj::Promise<Outcome<T>> answer = job.remote().answered(kj::mv(asked));
  return answer.then([operand = kj::mv(operand)](Outcome<T> result) {
    explainRefusal(operand, result.err());
    return kj::mv(*result);
  });
}

}  // namespace dfs
