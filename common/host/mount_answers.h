#pragma once
// Probes of a mount that may be dead or stopped. The kernel serves cached attributes for a while
// after a mount has died, so these functions ask the mount itself.
//
// Thread: any, outside event loops.

#include "common/host/mounts.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace dfs {

int deadBy(const std::string& mountpoint);
// Returns 0 if the mount answers or nothing is mounted there, and otherwise the errno. It may block
// for ever.

enum class Answer { YES, NO, NONE };
Answer answerOf(const std::string& mountpoint, uint32_t limitMs);
// This function and the following ones ask in a child process, which is killed on timeout.

std::string askDescription(const MountLine& mount, uint32_t limitMs);
// Returns the mount's attribute kDescriptionName, or an empty string if the mount is silent or
// dead.

std::optional<int> flushMount(const MountLine& mount, const std::function<bool(uint64_t)>& goesOn);
// Calls fsync(2) on the mount's root, and returns 0 or the errno. While it waits, it calls `goesOn`
// with the elapsed milliseconds, and returns nothing if the result is false.

}  // namespace dfs
