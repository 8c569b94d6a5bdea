#include "common/text/table_text.h"

#include "common/text/name_text.h"

#include <algorithm>

namespace dfs {
namespace {

size_t columnsOf(const std::string& cell) {
  return std::count_if(cell.begin(), cell.end(), [](char c) { return (c & 0xc0) != 0x80; });
}

}  // namespace

std::string alignLeft(const std::string& text, size_t columns) {
  return text + std::string(columns - std::min(columns, columnsOf(text)), ' ');
}

std::string alignRight(const std::string& text, size_t columns) {
  return std::string(columns - std::min(columns, columnsOf(text)), ' ') + text;
}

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
      text += (i == numbers ? alignRight : alignLeft)(row[i], widths[i]) + "  ";
    }
    text += row.back() + "\n";
  }
  return text;
}

}  // namespace dfs
