#pragma once
// The requests that a member makes to the leader outside the log: to be added to the group, to have
// its addresses updated, and to get a snapshot.
//
// Thread: the loop's. Owner: Member. This object's tasks end before it does.

#include "nameserver/group/rpc_transport.h"
#include "nameserver/group/snapshot.h"

namespace dfs {

MemberId newMemberId(Env& env);

Task<void> joinGroup(Env& env, std::vector<std::string> addresses, MemberInfo self,
                     uint32_t format);
// Turns an empty data directory into that of a new member. It picks an id, and leaves an accepted
// snapshot and a file with term and vote. It waits for a leader indefinitely, and throws an error
// message if the leader refuses. After a crash it can be called again on the same directory.

class Follower {
 public:
  Follower(Env& env, RaftReplicator& replicator, RpcTransport& transport, const MemberInfo& self,
           std::vector<std::string> joinAddresses, uint32_t format);
  KJ_DISALLOW_COPY(Follower);

  Task<LogPosition> downloadWhenNeeded();
  // Resolves when the leader has said that this member needs a snapshot, and one has been
  // downloaded.

  const std::string& refusal() const { return refusal_; }
  // Returns why the leader does not count this name server as a member. Empty if the leader does,
  // or has not answered.

 private:
  Task<void> announceForever();
  Task<GroupAnswer> announce();
  Task<Download> download();
  bool isListed() const;
  std::vector<std::string> otherAddresses() const;

  Env& env_;
  RaftReplicator& replicator_;
  RpcTransport& transport_;
  const MemberInfo& self_;  // Refers to the Member's own record.
  const std::vector<std::string> joinAddresses_;
  const uint32_t format_;
  std::string refusal_;
  kj::Promise<void> announcing_;
};

}  // namespace dfs
