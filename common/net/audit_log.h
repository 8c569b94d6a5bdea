#pragma once
// Writes audit lines to the daemon's log, whatever the log level. They begin with "audit: ".
//
// Thread: the loop's. Owner: Trust, and the connections that use it.

#include "common/base/env.h"

#include <string>

namespace dfs {

void audit(const std::string& event);  // `event` must not contain a secret.

class AuditLog final : public kj::Refcounted {
 public:
  explicit AuditLog(Clock& clock) : clock_(clock) {}

  void refusal(const std::string& caller, const std::string& why);
  // Logs at most 20 refusals in 10 s, and no repetitions within that time. The next line that is
  // logged says how many were left out.

 private:
  Clock& clock_;
  uint64_t windowEndMs_ = 0;
  std::vector<std::string> written_;  // in this window
  uint64_t omitted_ = 0;
};

}  // namespace dfs
