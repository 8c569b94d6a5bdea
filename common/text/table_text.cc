#include "common/text/table_text.h"

#include "common/text/name_text.h"

#include <algorithm>

namespace dfs {
namespace {

size_t columnsOf(const std::string& cell) {
  return std::count_if(cell.begin(), cell.end(), [](char c) { return (c & 0xc0) != 0x80; });
}

}  // namespace

std::string tableText(std::vector<Cells> rows, size_t numbers) {
  std::vector<size_t> widths;
  for (auto& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (size_t i = 0; i < row.size(); ++i) {
      row[i] = row[i].empty() ? "-" : shown(row[i]);
      widths[i] = std::max(widths[i], columnsOf(row[i]));
    }
  }
  std::string text;
  for (auto& row : rows) {
    for (size_t i = 0; i + 1 < row.size(); ++i) {
      std::string gap(widths[i] - columnsOf(row[i]), ' ');
      text += (i == numbers ? gap + row[i] : row[i] + gap) + "  ";
    }
    text += row.back() + "\n";
  }
  return text;
}

}  // namespace dfs
