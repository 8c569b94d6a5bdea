#pragma once
// Whether a mount answers. The kernel tells attributes for a while after its end, so the mount itself is asked.
//
// Thread: any, outside event loops.

#include <cstdint>
#include <string>

namespace dfs {

int deadBy(const std::string& mountpoint);
// 0: it answers, or nothing is mounted there; else the errno. It may wait for ever.

enum class Answer { YES, NO, NONE };
Answer answerOf(const std::string& mountpoint, uint32_t limitMs);
// By a process of its own, which can be killed if it waits for ever.

}  // namespace dfs
