#pragma once
// How a command gets consent before it loses data or changes something for good.
//
// Thread: main's, or a worker's while main's waits for it.

#include <string>

namespace dfs {

bool isOnTerminal();                        // standard input and output
bool isTypedOnTerminal();                   // and it is a job of its own, not a step of a script
void confirm(const std::string& question);  // throws (failed) unless the answer is yes

inline constexpr const char* kPlanOnly = "nothing was changed: repeat the command with --yes";

void sayPlanOnly(bool isJson = false);
// After a plan: on standard error, where logs show it, and on standard output unless that has JSON.

}  // namespace dfs
