#pragma once
// Keeps a program startable after an upgrade has removed its shared libraries (U4, U5). It holds an
// O_PATH descriptor of each, and whoever executes it again preloads those. glibc is left out: it
// must match the installed loader, and is backward compatible.
//
// Thread: any, unless stated.

#include <kj/io.h>

#include <string>
#include <vector>

namespace dfs {

using Libraries = std::vector<kj::AutoCloseFd>;

Libraries openOwnLibraries();
// Opens at most 100 libraries, in load order. It opens them by path, so call it soon after the
// start, and before the inherited descriptors of libraries are closed.

bool isPathDescriptor(int fd);
std::string preloadVariable(const std::vector<int>& libraries);
// Returns "LD_PRELOAD=..." with these descriptors, followed by the variable's present value.
void resetPreloadVariable();
// Removes those descriptors from LD_PRELOAD again, for the programs that this one starts.
// REQUIRES: there is no other thread.

}  // namespace dfs
