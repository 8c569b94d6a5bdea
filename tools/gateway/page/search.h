#pragma once
// The search by name: its patterns, and the page of the results.
//
// Thread: any; values only.

#include "tools/gateway/page/page.h"

namespace dfs::page {

class NamePattern {
  // A pattern matches every name that contains it. If it has a "*", which stands for any text, it
  // must match the whole name. Case is ignored.
 public:
  explicit NamePattern(std::string_view text);
  bool matches(std::string_view name) const;

 private:
  std::vector<std::u32string> parts_;  // The texts around the stars; there are at least two.
};

struct SearchResult {
  std::string text;            // Empty if nothing has been searched for yet.
  std::vector<Entry> entries;  // Their names are paths from the directory, like "a/b".
  uint64_t closedFolders = 0;
  bool more = false;  // The search stopped at a limit, so there may be more matches.
};

std::string searchResult(const Context& directory, SearchResult result);

}  // namespace dfs::page
