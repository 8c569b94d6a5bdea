#pragma once
// A verb that lists the stores of the name server's status: as a table, or with --json as they stand there.
//
// Thread: main's.

#include "tools/dfs/verb.h"

namespace dfs {

using StoreRenderer = std::string (*)(const std::vector<status::Store>& stores);

void listStores(Tool& tool, CLI::App* verb, StoreRenderer render);
// Gives the verb its options and its action. Defined in node.cc.

}  // namespace dfs
