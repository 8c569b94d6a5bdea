#pragma once
// Picks one sorted page out of a directory's entries, which come in any order. Pages are named by
// the entry next to them, not by number, so what is added or removed elsewhere shifts nothing.
//
// Thread: any; values only. Memory: one page, whatever the size of the directory.

#include "tools/gateway/page/page.h"
#include "tools/gateway/page/unicode.h"

#include <map>

namespace dfs::page {

inline constexpr size_t kEntriesPerPage = 1000;

struct Paging {
  // Directories come first. Names compare without ASCII case, and numbers in them by value.
  std::string sort = "name";  // May also be "bytes" or "modified".
  bool descending = false;
  bool backwards = false;  // The page ends before the cursor, instead of beginning after it.
  std::optional<Entry> cursor = {};
  // If it is not set, this is the first page, or with `backwards` the last.

  std::string filter = {};  // Text that names must contain, ignoring case.

  static std::optional<Paging> parse(const std::map<std::string, std::string>& query);
  // Reads the parameters sort, order, after and before. Returns nothing if one is malformed.

  std::string query() const;
  // The inverse of parse(). The result is escaped, and also includes the filter.

  bool precedes(const Entry& a, const Entry& b) const;
};

struct ListingPage {
  Paging paging = {};
  std::vector<Entry> entries = {};
  uint64_t before = 0;  // The number of entries on earlier pages.
  uint64_t total = 0;
  std::optional<TreeUsage> usage = {};  // The usage of the directory.
  std::optional<TreeUsage> quota = {};
  // The usage of the nearest directory with a quota, at or above this one.

  bool isWhole() const { return entries.size() == total; }
};

class Pager {
 public:
  explicit Pager(Paging paging, size_t entriesMax = kEntriesPerPage)
      : page_{std::move(paging)}, entriesMax_(entriesMax) {}

  bool matches(std::string_view name) const;  // Returns true if the name passes the filter.
  void add(Entry entry);                      // REQUIRES: matches(entry.name).
  ListingPage finish();                       // Call it only once.

 private:
  bool isNearer(const Entry& a, const Entry& b) const;
  // Returns true if `a` comes before `b` in the direction of paging.

  ListingPage page_;  // Its entries are a heap, with the farthest from the cursor on top.
  const size_t entriesMax_;
  const std::u32string filter_ = caseFolded(page_.paging.filter);
  uint64_t passed_ = 0;  // The number of entries on the other side of the cursor.
};

}  // namespace dfs::page
