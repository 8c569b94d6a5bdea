#pragma once
// Replaces a member's damaged data with a copy from the other members (N12). README.md has the
// crash ordering.
//
// Thread: the loop's. Owner: NameServer, while no Member is open. So this name server neither votes
// nor answers meanwhile.
// Invariants:
//   1. Nothing is removed before a whole snapshot has been downloaded and verified.
//   2. A member whose log or vote is damaged never uses its id again. To Raft, the old member has
//      failed and a new one joins.

#include "common/net/wire.h"
#include "nameserver/group/repair_files.h"
#include "nameserver/group/snapshot.h"

namespace dfs {

Task<std::optional<KnownPeers>> findPeers(Env& env, ReplicatorOptions options, Damage damage);
// Reads the peers from the file kPeersFile, or else from the log. Returns nothing if neither shows
// that this name server has peers.

class Refill {
 public:
  Refill(Env& env, ReplicatorOptions options, KnownPeers peers,
         std::vector<std::string> joinAddresses, Damage damage);
  KJ_DISALLOW_COPY(Refill);

  Task<void> run(MemberInfo self);
  // Retries until it succeeds. Leaves an accepted snapshot, and an intact file with term and vote.

  const Damage& damage() const { return damage_; }
  const std::string& obstacle() const { return obstacle_; }
  // Returns why the last attempt failed. The text may be empty.

 private:
  struct Source {
    kj::Own<Connection> connection;
    bool leads = false;
  };
  Task<void> tryOnce();
  Task<Source> connect(std::vector<std::string> addresses);
  Task<Source> findSource();
  Task<LogPosition> download(Source& source);
  Task<void> replaceDatabase();
  Task<void> joinAsNewMember();

  Env& env_;
  const ReplicatorOptions options_;
  const KnownPeers peers_;
  std::vector<std::vector<std::string>> candidates_;  // The addresses of each possible source.
  MemberInfo self_;
  Damage damage_;
  std::string obstacle_;
};

}  // namespace dfs
