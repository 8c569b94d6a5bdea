#include "common/host/fstab.h"

#include "common/text/split.h"

namespace dfs {

std::vector<FstabEntry> fstabEntries(const std::string& text) {
  std::vector<FstabEntry> entries;
  for (auto& line : split(text, '\n')) {
    if (auto entry = parseFstabLine(line)) entries.push_back(kj::mv(*entry));
  }
  return entries;
}

std::optional<FstabEntry> fstabEntryAt(const std::string& text, const std::string& point) {
  for (auto& entry : fstabEntries(text)) {
    if (entry.point == point) return entry;
  }
  return {};
}

std::string withFstabEntry(std::string text, const FstabEntry& entry, const std::string& options) {
  if (!text.empty() && !text.ends_with('\n')) text += "\n";
  for (auto& field : {entry.source, entry.point, entry.type, options})
    text += escapeFstabField(field) + "  ";
  return text + "0 0\n";
}

std::string withFstabNameServers(const std::string& text, const std::string& point,
                                 const std::string& nameServers) {
  std::string edited;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line); edited += lines.eof() ? line : line + "\n") {
    auto entry = parseFstabLine(line);
    if (!entry || !entry->isDfs() || entry->point != point) continue;
    auto begin = line.find_first_not_of(" \t"), end = line.find(":/");
    if (nameServers.empty()) {
      line.insert(0, "# ");
    } else if (end < line.find_first_of(" \t", begin)) {
      line.replace(begin, end - begin, escapeFstabField(nameServers));
    }
  }
  return edited;
}

}  // namespace dfs
