#pragma once
// Questions to a mount, which may be dead or stopped. The kernel tells attributes for a while after its end, so the mount itself is asked.
//
// Thread: any, outside event loops.

#include "common/host/mounts.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace dfs {

int deadBy(const std::string& mountpoint);
// 0: it answers, or nothing is mounted there; else the errno. It may wait for ever.

enum class Answer { YES, NO, NONE };
Answer answerOf(const std::string& mountpoint, uint32_t limitMs);
// This and the following ask by a process of their own, which is killed if it waits for too long.

std::string askDescription(const MountLine& mount, uint32_t limitMs);
// Returns its kDescriptionName, or an empty string if the mount is silent or dead.

std::optional<int> flushMount(const MountLine& mount, const std::function<bool(uint64_t)>& goesOn);
// fsync(2) of its root: 0 or the errno. None: `goesOn` has said no, given the milliseconds so far.

}  // namespace dfs
