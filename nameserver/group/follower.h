#pragma once
// What a member asks of the leader outside the log: to be added, to have its addresses updated, and snapshots.
//
// Thread: the loop's. Owner: Member. Its tasks end before it does.

#include "nameserver/group/rpc_transport.h"
#include "nameserver/group/snapshot.h"

namespace dfs {

MemberId newMemberId(Env& env);

Task<void> joinGroup(Env& env, std::vector<std::string> addresses, MemberInfo self,
                     uint32_t format);
// Makes an empty data directory a new member's: picks an id, and leaves an accepted snapshot and a file of term and vote. Waits for a
// leader as long as it takes. Throws a sentence if that refuses. A crash leaves a directory in which it can be called again.

class Follower {
 public:
  Follower(Env& env, RaftReplicator& replicator, RpcTransport& transport, const MemberInfo& self,
           std::vector<std::string> joinAddresses, uint32_t format);
  KJ_DISALLOW_COPY(Follower);

  Task<LogPosition> downloadWhenNeeded();
  // Resolves when the leader has said that this member needs a snapshot, and one has been downloaded.
  const std::string& refusal() const { return refusal_; }
  // Why the leader does not count it as a member; empty if it does, or has not said.

 private:
  Task<void> announceForever();
  Task<GroupAnswer> announce();
  Task<Download> download();
  bool isListed() const;
  std::vector<std::string> otherAddresses() const;

  Env& env_;
  RaftReplicator& replicator_;
  RpcTransport& transport_;
  const MemberInfo& self_;  // the Member's
  const std::vector<std::string> joinAddresses_;
  const uint32_t format_;
  std::string refusal_;
  kj::Promise<void> announcing_;
};

}  // namespace dfs
