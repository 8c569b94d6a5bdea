#include "common/net/audit_log.h"

#include "common/text/name_text.h"

#include <kj/debug.h>

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kAuditWindowMs = 10'000;
constexpr size_t kRefusalsPerWindow = 20;

}  // namespace

void audit(const std::string& event) {
  // Past KJ_LOG, which obeys the log level.
  kj::getExceptionCallback().logMessage(kj::LogSeverity::INFO, __FILE__, __LINE__, 0,
                                        kj::str("audit: ", shown(event)));
}

void AuditLog::refusal(const std::string& caller, const std::string& why) {
  if (clock_.bootMs() >= windowEndMs_) {
    windowEndMs_ = clock_.bootMs() + kAuditWindowMs;
    written_.clear();
  }
  auto line = "refused " + caller + ": " + why;
  if (written_.size() == kRefusalsPerWindow || std::ranges::count(written_, line) != 0) {
    ++omitted_;
    return;
  }
  written_.push_back(line);
  if (auto count = std::exchange(omitted_, 0)) {
    line += " (" + std::to_string(count) + " refusals before this were not logged)";
  }
  audit(line);
}

}  // namespace dfs
