#pragma once
// A verb that lists the stores of the name server's status: as a table, or with --json as they stand there.
//
// Thread: main's.

#include "tools/dfs/verb.h"
#include "tools/files/report.h"

#include <nlohmann/json.hpp>

namespace dfs {

void listStores(Tool& tool, CLI::App* verb, const Cells& heads,
                Cells (*rowOf)(const nlohmann::json& store));
// Gives the verb its options and its action. Defined in node.cc.

}  // namespace dfs
