#pragma once
// The cluster as its leader last described it to a setup.
//
// Thread: main's; refresh() blocks for seconds at most. Owner: setUpMachine().

#include "tools/setup/machine.h"
#include "tools/setup/probe.h"

#include <algorithm>

namespace dfs {

inline constexpr size_t kMembersWanted = 3;

template <typename Predicate>
const ListedDaemon* findListed(const std::vector<ListedDaemon>& all, Predicate predicate) {
  auto found = std::find_if(all.begin(), all.end(), predicate);
  return found == all.end() ? nullptr : &*found;
}

class KnownCluster {
 public:
  explicit KnownCluster(Probe& probe) : probe_(probe) {}

  void askAt(std::vector<std::string> addresses) { addresses_ = std::move(addresses); }
  const std::vector<std::string>& addresses() const { return addresses_; }
  // Returns the addresses given to askAt(), and those of the members once they are known.

  bool refresh();
  // Returns false if no leader answered, in which case the last report stays. A successful call
  // invalidates pointers into the report.

  bool hasAnswered() const { return hasAnswered_; }
  // Returns true if any name server has answered, whether it leads or not.

  const ClusterReport* operator->() const { return &report_; }

  std::vector<std::string> memberAddresses() const;
  const ListedDaemon* memberLike(const Daemon& nameServer) const;
  // Returns the member that has the name or address of `nameServer`, and that `nameServer` would
  // therefore replace.

 private:
  Probe& probe_;
  std::vector<std::string> addresses_;
  ClusterReport report_;
  bool hasAnswered_ = false;
};

}  // namespace dfs
