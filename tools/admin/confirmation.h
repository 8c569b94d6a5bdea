#pragma once
// The question before a command that loses data and does not need --yes.
//
// Thread: main's.

#include <string>

namespace dfs {

bool isOnTerminal();                        // standard input and output
bool isTypedOnTerminal();                   // and it is a job of its own, not a step of a script
void confirm(const std::string& question);  // throws (failed) unless the answer is yes

}  // namespace dfs
