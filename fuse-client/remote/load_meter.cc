#include "fuse-client/remote/load_meter.h"

#include <algorithm>
#include <utility>

namespace dfs {
namespace {

// While the name server is unreachable, nothing takes the counts away.
constexpr size_t kMeteredUsersMax = 1024, kMeteredProgramsMax = 64;

void sortByWeight(std::vector<ProgramLoad>& rows) {
  std::stable_sort(rows.begin(), rows.end(),
                   [](auto& a, auto& b) { return a.counts.weight() > b.counts.weight(); });
}

}  // namespace

void LoadMeter::count(uint32_t uid, std::string_view program, const LoadCounts& counts) {
  if (users_.size() >= kMeteredUsersMax && !users_.contains(uid)) uid = kUnknownUid;
  auto& programs = users_[uid];
  auto found = programs.find(program);
  if (found == programs.end())
    found = programs.try_emplace(std::string(programs.size() < kMeteredProgramsMax ? program : ""))
                .first;
  found->second += counts;
}

std::optional<LoadReport> LoadMeter::take(uint64_t nowMs) {
  if (nowMs < sinceMs_ + kLoadWindowMsMin) return std::nullopt;
  LoadReport report{nowMs - std::exchange(sinceMs_, nowMs), {}};
  auto& rows = report.programs;
  for (auto& [uid, programs] : std::exchange(users_, {})) {
    for (auto& [name, counts] : programs) rows.push_back({uid, name, counts});
  }
  sortByWeight(rows);
  if (rows.size() <= kLoadRowsMax) return report;

  // Many small programs of one user must not hide that user.
  std::map<uint32_t, LoadCounts> byUser;
  for (; rows.size() > kLoadRowsMax / 2; rows.pop_back())
    byUser[rows.back().uid] += rows.back().counts;
  std::vector<ProgramLoad> users;
  users.reserve(byUser.size());
  for (auto& [uid, counts] : byUser) users.push_back({uid, "", counts});
  sortByWeight(users);
  for (auto& user : users) {
    if (rows.size() < kLoadRowsMax) {
      rows.push_back(user);
    } else {
      rows.back().uid = kUnknownUid;
      rows.back().counts += user.counts;
    }
  }
  return report;
}

}  // namespace dfs
