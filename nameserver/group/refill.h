#pragma once
// Replaces a member's damaged data from the other members (N12). README.md has the crash order.
//
// Thread: the loop's. Owner: NameServer, while no Member is open: so this name server neither votes nor answers.
// Invariants:
//   1. Nothing is removed before a whole snapshot has been downloaded and verified.
//   2. A member whose log or vote is damaged never uses its id again. To Raft the old member has failed, and a new one joins.

#include "common/net/wire.h"
#include "nameserver/group/repair_files.h"
#include "nameserver/group/snapshot.h"

namespace dfs {

Task<std::optional<KnownPeers>> findPeers(Env& env, ReplicatorOptions options, Damage damage);
// From their file, or else from the log. None: nothing says that this name server has any.

class Refill {
 public:
  Refill(Env& env, ReplicatorOptions options, KnownPeers peers,
         std::vector<std::string> joinAddresses, Damage damage);
  KJ_DISALLOW_COPY(Refill);

  Task<void> run(MemberInfo self);
  // Tries for as long as it takes. Leaves an accepted snapshot, and an intact file of term and vote.

  const Damage& damage() const { return damage_; }
  const std::string& obstacle() const {
    return obstacle_;
  }  // why the last try failed; may be empty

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
  std::vector<std::vector<std::string>> candidates_;  // the addresses of each
  MemberInfo self_;
  Damage damage_;
  std::string obstacle_;
};

}  // namespace dfs
