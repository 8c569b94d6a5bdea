#pragma once
// Audit lines: in the daemon's log, beginning with "audit: ", whatever the log level.
//
// Thread: the loop's. Owner: Trust, and the connections that use it.

#include "common/base/env.h"

#include <string>

namespace dfs {

void audit(const std::string& event);  // must hold no secret

class AuditLog final : public kj::Refcounted {
 public:
  explicit AuditLog(Clock& clock) : clock_(clock) {}

  void refusal(const std::string& caller, const std::string& why);
  // At most 20 lines in 10 s, and no repetitions within that time; the next line says how many were left out.

 private:
  Clock& clock_;
  uint64_t windowEndMs_ = 0;
  std::vector<std::string> written_;  // in this window
  uint64_t omitted_ = 0;
};

}  // namespace dfs
