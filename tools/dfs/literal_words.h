#pragma once
// Parses a command line without CLI11's syntax for lists, by which `dfs rm '[a,b]'` would name two
// files. Numbers are read as decimal, even with a leading zero.

#include "common/program/cli11.h"

namespace dfs {

void parseLiterally(CLI::App& app, int argc, char** argv);  // Throws as CLI::App::parse() does.

}  // namespace dfs
