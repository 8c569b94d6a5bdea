#pragma once
// How a command gets consent before it loses data or changes something for good.
//
// Thread: main's, or a worker's while main's waits for it.

#include <string>

namespace dfs {

bool isOnTerminal();  // Returns whether standard input and output are both terminals.
bool isTypedOnTerminal();
// Returns whether isOnTerminal() holds and the command is a foreground job of its own, not a step
// of a script.

void confirm(const std::string& question);  // Throws with kExitFailed unless the answer is yes.

inline constexpr const char* kPlanOnly = "nothing was changed: repeat the command with --yes";

void sayPlanOnly(bool isJson = false);
// Prints kPlanOnly after a plan. It goes to standard error, where logs show it, and also to
// standard output, unless that carries JSON or has the same destination.

}  // namespace dfs
