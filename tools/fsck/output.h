#pragma once
// The output of `dfs fsck`.
//
// Thread: any.

#include "tools/fsck/problems.h"

#include <functional>
#include <iosfwd>

namespace dfs::fsck {

using Describe = std::function<std::string(const Problem&)>;
// Describes one problem in a sentence. That may cost RPCs, so it is called only for problems that
// get a line of their own.

void printText(std::ostream& out, const Checked& checked, const Describe& describe, bool verbose);
// Prints the most severe problems last. Unless `verbose` is set, blocks with the same cause share a
// line, since there may be thousands.

void printJson(std::ostream& out, const Checked& checked, const Describe& describe,
               bool planOnly = false);

}  // namespace dfs::fsck
