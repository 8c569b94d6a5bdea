#pragma once
// A lone name server answers some commands before they are on its disk. This class keeps those
// commands repeatable, and applies them again when their senders resend them after a power cut
// (Y9).
//
// Thread: the loop's. Owner: Sessions, for one term; it outlives its promises.
// Invariants:
//   1. The unsynced commands that were answered to two sessions touch no common inode. So sessions
//      can repeat theirs in any order, and the absence of one session harms no other.
//   2. A command is applied again only during the grace period, so no client sees the state
//      without it.

#include "nameserver/session/base/grace_period.h"
#include "nameserver/session/base/stamper.h"
#include "nameserver/session/leases/lease_service.h"

#include <set>
#include <unordered_map>

namespace dfs {

class UnsyncedCommands {
 public:
  using Rpc = schema::Session;

  UnsyncedCommands(Queries& queries, Replicator& replicator, Stamper& stamper,
                   SessionTable& sessions, GracePeriod& grace, Holders& holders,
                   LeaseService& leases)
      : queries_(queries),
        replicator_(replicator),
        stamper_(stamper),
        sessions_(sessions),
        grace_(grace),
        holders_(holders),
        leases_(leases) {}
  KJ_DISALLOW_COPY(UnsyncedCommands);

  bool isRepeatable(SessionId id, schema::Command::Reader command);
  // Applies to a command of Session.apply. A command that is not repeatable must be synced before
  // its reply.
  [[nodiscard]] bool noteApplied(SessionId id, const std::set<InodeId>& touched);
  // Returns true if the reply must wait for Replicator::settled(), to keep invariant 1.

  Task<Errno> applyAgain(CallOrigin caller, Rpc::ApplyAgainParams::Reader params,
                         Rpc::ApplyAgainResults::Builder results);

 private:
  struct LastChange {
    SessionId session;
    uint64_t index = 0;  // The change is on disk once the log is synced up to this entry.
  };

  Task<Errno> applyOne(CallOrigin caller, schema::Command::Reader command);

  Queries& queries_;
  Replicator& replicator_;
  Stamper& stamper_;
  SessionTable& sessions_;
  GracePeriod& grace_;
  Holders& holders_;
  LeaseService& leases_;
  std::unordered_map<uint64_t, LastChange> changes_;  // by inode number
  size_t pruneAtSize_ = 0;
};

}  // namespace dfs
