#pragma once
// Parses a command line without CLI11's syntax for lists, by which `dfs rm '[a,b]'` would name two files. Numbers are decimal.

#include "common/program/cli11.h"

namespace dfs {

void parseLiterally(CLI::App& app, int argc, char** argv);  // throws as CLI::App::parse

}  // namespace dfs
