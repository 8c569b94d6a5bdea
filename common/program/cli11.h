#pragma once
// CLI11, compiled without optimisation: it runs once per process, and optimising it takes longer than most modules do.

#include <iomanip>
#include <iostream>

#pragma clang optimize off
#include <CLI/CLI.hpp>
#pragma clang optimize on
