#pragma once
// Counts what each user's programs ask of this client, between two reports to the name server.
//
// Thread: the loop's. Owner: Session. Times are bootMs.
// Invariant: a report's rows add up to all that was counted, however many users and programs there
// were.

#include "common/base/load.h"

#include <map>
#include <optional>
#include <string_view>

namespace dfs {

class LoadMeter {
 public:
  explicit LoadMeter(uint64_t nowMs) : sinceMs_(nowMs) {}

  void count(uint32_t uid, std::string_view program, const LoadCounts& counts);
  std::optional<LoadReport> take(uint64_t nowMs);
  // Returns a report that lists the busiest programs by name, the other programs by user, and the
  // remaining users as one row. Returns nullopt within kLoadWindowMsMin of the last report.

 private:
  using Programs = std::map<std::string, LoadCounts, std::less<>>;

  uint64_t sinceMs_;
  std::map<uint32_t, Programs> users_;
};

}  // namespace dfs
