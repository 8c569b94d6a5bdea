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
// In load order, at most 100. It goes by their paths, so call it soon after the start, and before
// inherited ones are closed.

bool isPathDescriptor(int fd);
std::string preloadVariable(const std::vector<int>& libraries);
// "LD_PRELOAD=...", with its present value last.
void resetPreloadVariable();
// Takes those descriptors out again, for the programs that this one starts. REQUIRES: there is no
// other thread.

}  // namespace dfs
