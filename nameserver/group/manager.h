#pragma once
// The leader's care of the group: lets members join and leave, keeps the number of voters odd, hands leadership over, raises the format.
//
// Thread: the loop's. Owner: Member, across terms; it does nothing while this member follows. Its tasks end before it does.
// Invariants:
//   1. One change at a time, each computed anew from the log's configuration.
//   2. No second member is added before the store has at least kServedFormatMin.

#include "common/cluster/versions.h"
#include "nameserver/group/roles.h"

namespace dfs {

class GroupManager {
 public:
  GroupManager(Env& env, RaftReplicator& replicator, std::function<GroupFacts()> facts,
               std::function<kj::Promise<void>()> prepareHandover,
               std::function<void()> fallSilent);
  KJ_DISALLOW_COPY(GroupManager);

  // As the methods of schema::Group.
  Task<GroupAnswer> join(Applicant applicant, bool isNew);
  Task<GroupAnswer> admit(Applicant applicant);  // to a snapshot
  Task<GroupAnswer> remove(MemberId member, bool planOnly);
  Task<GroupAnswer> lead(MemberId member);
  Task<GroupAnswer> finalize(bool planOnly);
  GroupAnswer reserve(const std::string& name, uint32_t membersMax);

  Task<void> handOver();  // to whoever can lead best, if it leads and there is one

 private:
  using Step = kj::Function<Task<GroupAnswer>()>;
  Task<GroupAnswer> inTurn(Step step);
  Task<GroupAnswer> joinNow(Applicant applicant, bool isNew);
  Task<GroupAnswer> admitNow(Applicant applicant);
  Task<GroupAnswer> removeNow(MemberId id, bool planOnly);
  Task<GroupAnswer> leadNow(MemberId id);
  Task<GroupAnswer> finalizeNow(bool planOnly);
  Task<GroupAnswer> maintain();
  Task<void> maintainForever();
  Task<void> change(Configuration next);
  Task<void> raiseFormat(uint32_t format);

  Env& env_;
  RaftReplicator& replicator_;
  const std::function<GroupFacts()> facts_;
  const std::function<kj::Promise<void>()> prepareHandover_;  // before lead() transfers (M7)
  const std::function<void()> fallSilent_;
  std::map<std::string, uint64_t> reservedUntilMs_;
  FifoLock turn_;
  kj::Promise<GroupAnswer> maintenance_ = nullptr;
  kj::Promise<void> maintaining_;
};

}  // namespace dfs
