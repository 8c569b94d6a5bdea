#include "nameserver/session/base/client_load.h"

#include <utility>

namespace dfs {
namespace {

constexpr uint64_t kLoadOutdatedMs = 5'000;

double perSecond(uint64_t count, uint64_t ms) {
  return static_cast<double>(count) * 1000 / static_cast<double>(ms);
}

}  // namespace

void SessionLoad::renewed(uint64_t nowMs, std::optional<LoadReport> report) {
  if (report) {
    report_ = std::move(report);
    reportMs_ = nowMs;
  }
  if (hasRenewed_ && nowMs < windowBeganMs_ + kLoadWindowMsMin) return;
  if (std::exchange(hasRenewed_, true))
    callsPerSec_ = perSecond(calls_ - callsBeforeWindow_, nowMs - windowBeganMs_);
  windowBeganMs_ = nowMs;
  callsBeforeWindow_ = calls_;
}

status::ClientRates SessionLoad::rates(uint64_t nowMs) const {
  status::ClientRates rates;
  if (nowMs < windowBeganMs_ + kLoadOutdatedMs) rates.calls = callsPerSec_;
  if (!report_ || nowMs >= reportMs_ + kLoadOutdatedMs) return rates;
  for (auto& [uid, name, counts] : report_->programs) {
    rates.programs.push_back({uid == kUnknownUid ? std::nullopt : std::optional(uid), name,
                              perSecond(counts.operations, report_->ms),
                              perSecond(counts.bytesRead, report_->ms),
                              perSecond(counts.bytesWritten, report_->ms)});
  }
  return rates;
}

LoadTotals::Machine& LoadTotals::find(const std::string& name) {
  auto found = machines_.find(name);
  if (found != machines_.end()) return found->second;
  return machines_[machines_.size() < kMachinesMax ? name : kOtherMachines];
}

void LoadTotals::add(const std::string& machine, const LoadReport& report) {
  if (report.programs.empty()) return;
  auto& users = find(machine).users;
  for (auto& program : report.programs) {
    auto before = users.size();
    bool fits = users.contains(program.uid) || (before < kUsersPerMachineMax && users_ < kUsersMax);
    users[fits ? program.uid : kUnknownUid] += program.counts;
    users_ += users.size() - before;
  }
}

}  // namespace dfs
