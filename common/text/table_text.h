#pragma once
// Tables for a terminal. Cells may hold any bytes: they go through shown().
//
// Thread: any; values only.

#include <cstdint>
#include <string>
#include <vector>

namespace dfs {

using Cells = std::vector<std::string>;

std::string tableText(std::vector<Cells> rows, size_t numbers = SIZE_MAX);
// Lays the rows out in columns. The column with the index `numbers` is aligned to the right. An
// empty cell is shown as "-".

// These are for rows that are printed as they come. `text` must have gone through shown().
std::string alignLeft(const std::string& text, size_t columns);
std::string alignRight(const std::string& text, size_t columns);

}  // namespace dfs
