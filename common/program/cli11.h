#pragma once
// Includes CLI11 without optimisation. It runs once per process, and optimising it takes longer
// than compiling most modules.

#include <iomanip>
#include <iostream>

#ifdef __clang__
#pragma clang optimize off
#include <CLI/CLI.hpp>
#pragma clang optimize on
#else
#include <CLI/CLI.hpp>
#endif
