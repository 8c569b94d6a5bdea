#pragma once
// Finding by name: what matches, and the page of the results.
//
// Thread: any; values only.

#include "tools/gateway/page/page.h"

namespace dfs::page {

class NamePattern {
  // Text that a name contains; or, if it has a "*" for any text, the whole name. In any case.
 public:
  explicit NamePattern(std::string_view text);
  bool matches(std::string_view name) const;

 private:
  std::vector<std::u32string> parts_;  // around the stars; at least two
};

struct SearchResult {
  std::string text;            // empty: nothing was searched for yet
  std::vector<Entry> entries;  // named by their paths from the directory, like "a/b"
  uint64_t closedFolders = 0;
  bool more = false;  // the search has reached a bound
};

std::string searchResult(const Context& directory, SearchResult result);

}  // namespace dfs::page
