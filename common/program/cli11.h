#pragma once
// CLI11, compiled without optimisation: it runs once per process, and optimising it takes longer than most modules do.

#include <iomanip>
#include <iostream>

#ifdef __clang__
#pragma clang optimize off
#include <CLI/CLI.hpp>
#pragma clang optimize on
#else
#include <CLI/CLI.hpp>
#endif
