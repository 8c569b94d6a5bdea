#include "fuse-client/fuse/user_namespaces.h"

#include <unistd.h>

#include <array>
#include <fstream>

namespace dfs {
namespace {

std::string userNamespaceOf(const std::string& process) {
  std::array<char, 64> name{};
  auto bytes = ::readlink(("/proc/" + process + "/ns/user").c_str(), name.data(), name.size());
  return {name.data(), bytes < 0 ? 0 : static_cast<size_t>(bytes)};
}

std::vector<uint32_t> mappedIds(const std::string& process, const char* map) {
  // The second column is in the reader's namespace, or in the parent's if it reads its own.
  std::ifstream lines("/proc/" + process + "/" + map);
  std::vector<uint32_t> ranges;
  for (uint32_t inside = 0, first = 0, count = 0; lines >> inside >> first >> count;)
    ranges.insert(ranges.end(), {first, count});
  return ranges;
}

}  // namespace

UserNamespaces::UserNamespaces() : own_(userNamespaceOf("self")) {}

bool UserNamespaces::isInOurs(int32_t tid) const {
  // A kernel without user namespaces has no such link at all.
  return own_.empty() || userNamespaceOf(std::to_string(tid)) == own_;
}

CapabilityScope UserNamespaces::scopeOf(int32_t tid, uint64_t effective) const {
  auto thread = std::to_string(tid);
  auto theirs = userNamespaceOf(thread);
  if (effective == 0 || theirs == own_) return {effective};
  CapabilityScope scope{effective, true, mappedIds(thread, "uid_map"),
                        mappedIds(thread, "gid_map")};
  // Without CAP_SYS_PTRACE, the links of other users' threads cannot be read.
  if (theirs.empty() && scope.uids == mappedIds("self", "uid_map") &&
      scope.gids == mappedIds("self", "gid_map"))
    return {effective};
  return scope;
}

}  // namespace dfs
