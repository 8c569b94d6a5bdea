#pragma once
// The output of `dfs fsck`.
//
// Thread: any.

#include "tools/fsck/problems.h"

#include <functional>
#include <iosfwd>

namespace dfs::fsck {

using Describe = std::function<std::string(const Problem&)>;
// One problem as a sentence. That may cost RPCs, so it is called only for those that get a line.

void printText(std::ostream& out, const Checked& checked, const Describe& describe, bool verbose);
// The most severe last. Unless verbose, blocks with the same cause share a line: there may be thousands.
void printJson(std::ostream& out, const Checked& checked, const Describe& describe,
               bool planOnly = false);

}  // namespace dfs::fsck
