#pragma once
// Divides each load limit among the sessions that use it, max-min fair: first among machines, then
// within each. So a machine that lies about its use takes no more than one machine's part.
//
// Thread: the loop's. Owner: LimitService. Memory only. Times are bootMs.

#include "common/base/load_limit.h"

namespace dfs {

class LimitShares {
 public:
  static constexpr uint64_t kUseOutdatedMs = 3'000;

  struct Client {
    SessionId session;
    std::string machine;
  };

  void report(const Client& client, const LoadShares& used, const std::vector<LoadLimit>& limits,
              uint64_t nowMs);  // Replaces the client's previous report.
  void forget(SessionId session);
  LoadShares sharesOf(const Client& client, const std::vector<LoadLimit>& limits,
                      uint64_t nowMs) const;
  // Returns the shares that the client would get if its demand were unlimited, and the other
  // clients went on as they have reported.

 private:
  struct Use {
    std::string machine;
    LoadRates rates;
    uint64_t reportedMs;
  };
  using Subject = std::pair<uint32_t, std::string>;  // The uid and machine of a limit.

  std::map<Subject, std::map<SessionId, Use>> uses_;
};

}  // namespace dfs
