#pragma once
// The connection of a client or store to whichever name server leads.
//
// The link keeps a connection to every member of the group, with a Group.watch call outstanding on
// each. So it hears of an election at once, even if the old leader's machine has fallen silent. It
// learns the members from any one address.
//
// Thread: the loop's. Owner: a single user, which must itself repeat the calls that were in flight.
// Destroying the link ends all connections.
// Invariants:
//   1. The link leaves a leader for one with a later recovery generation and term, or when the
//      connection ends or is given up.
//   2. An address that was learned or remembered counts only for the cluster that it was learned
//      from.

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
  KnownGroup remembered = {};  // These addresses are tried if no configured address answers soon.
  std::function<void(const KnownGroup&)> save = {};
  // This is called when a leader reports a different set of members. It must not throw.
};

class LeaderLink {
 public:
  LeaderLink(Env& env, std::vector<std::string> addresses, GroupMemory memory = {});
  ~LeaderLink() noexcept(false);
  KJ_DISALLOW_COPY(LeaderLink);

  kj::Promise<capnp::Capability::Client> connected();
  // Returns the leader's endpoint (NameDoor), and waits for it without a timeout. When another
  // member takes over, calls through it fail with DISCONNECTED.

  Task<capnp::Capability::Client> reach(uint64_t electionMs);
  // Returns the leader's NameDoor or, after `electionMs`, that of any member that answers. This is
  // for commands, which must not wait for ever. Throws DISCONNECTED with the reasons as soon as
  // every known address has failed.

  Task<std::string> refused();
  // Resolves with the reason for the denial once every known address fails and one of them denies
  // this machine access (isDenial()).

  void disconnect();
  // Gives up the connection that connected() returned last, unless it has been replaced already.
  bool knowsGroup() const;
  // Returns whether the cluster had several members when a leader last listed them.

  std::string lastError() const;
  // Returns why there is no leader, for status pages, or an empty string if there is one.

 private:
  class Impl;
  kj::Own<Impl> impl_;
};

}  // namespace dfs
