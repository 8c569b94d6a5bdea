#pragma once
// The connection of a client or store to whichever name server leads.
//
// It keeps a connection to every member of the group and has Group.watch outstanding on each, so it hears of an election at once, also
// when the old leader's machine has fallen silent. The members are learned from any one address.
//
// Thread: the loop's. Owner: one user; dropping it ends all connections. Repeating calls that were in flight is that user's work.
// Invariants:
//   1. It leaves a leader for one of a later (leap, term), or when the connection ends or is given up.
//   2. An address that was learned or remembered counts only for the cluster that it was learned from.

#include "common/async/task.h"
#include "common/net/wire.h"

#include <functional>
#include <string>
#include <vector>

namespace dfs {

struct KnownGroup {
  Uuid cluster;
  std::vector<std::string> addresses;  // of all members
  bool operator==(const KnownGroup&) const = default;
};

struct GroupMemory {
  // Lets a program start while all the name servers that it is configured with are down.
  KnownGroup remembered = {};  // tried when no configured address has answered for a moment
  std::function<void(const KnownGroup&)> save = {};
  // Called when a leader names other members. Must not throw.
};

class LeaderLink {
 public:
  LeaderLink(Env& env, std::vector<std::string> addresses, GroupMemory memory = {});
  ~LeaderLink() noexcept(false);
  KJ_DISALLOW_COPY(LeaderLink);

  kj::Promise<capnp::Capability::Client> connected();
  // The leader's NameDoor. Waits for ever. When another member takes over, calls through it fail with DISCONNECTED.

  Task<capnp::Capability::Client> reach(uint64_t electionMs);
  // For commands, which must not wait for ever: the leader's NameDoor, or after `electionMs` that of any member that answers. Throws
  // DISCONNECTED with the reasons as soon as every known address has failed.

  Task<std::string> refused();
  // Resolves with the reason while every known address fails and one of them denies this machine access (isDenial()).

  void disconnect();
  // Gives up the connection that connected() returned last, unless it has been replaced already.
  bool knowsGroup() const;  // the cluster had several members when one of them last listed any
  std::string lastError() const;
  // Why there is no leader, for status pages; empty if there is one.

 private:
  class Impl;
  kj::Own<Impl> impl_;
};

}  // namespace dfs
