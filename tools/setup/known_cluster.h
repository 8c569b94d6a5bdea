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
  const std::vector<std::string>& addresses() const {
    return addresses_;
  }  // and the members', once known

  bool refresh();
  // False: no leader answered, and the last report stays. True invalidates pointers into it.
  bool hasAnswered() const { return hasAnswered_; }  // any name server, leader or not
  const ClusterReport* operator->() const { return &report_; }

  std::vector<std::string> memberAddresses() const;
  const ListedDaemon* memberLike(const Daemon& nameServer) const;
  // The member with its name or address, which it would replace.

 private:
  Probe& probe_;
  std::vector<std::string> addresses_;
  ClusterReport report_;
  bool hasAnswered_ = false;
};

}  // namespace dfs
