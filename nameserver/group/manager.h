#pragma once
// The leader's management of the group. It lets members join and leave, keeps the number of voters
// odd, hands over leadership, and raises the metadata format.
//
// Thread: the loop's. Owner: Member, across terms. The manager does nothing while this member
// follows, and its tasks end before it does.
// Invariants:
//   1. One change runs at a time, and each is computed afresh from the log's configuration.
//   2. No second member is added before the metadata format is at least kServedFormatMin.

#include "common/cluster/versions.h"
#include "nameserver/group/roles.h"

namespace dfs {

class GroupManager {
 public:
  GroupManager(Env& env, RaftReplicator& replicator, std::function<GroupFacts()> facts,
               std::function<kj::Promise<void>()> prepareHandover,
               std::function<void()> fallSilent);
  KJ_DISALLOW_COPY(GroupManager);

  // These implement the methods of schema::Group, which lists their errors. With `planOnly`, a call
  // checks the request and changes nothing.
  Task<GroupAnswer> join(Applicant applicant, bool isNew);
  // Updates a member's name and addresses. With `isNew`, adds an unknown applicant as a standby.

  Task<GroupAnswer> admit(Applicant applicant);  // Decides if the applicant gets a Raft snapshot.
  Task<GroupAnswer> remove(MemberId member, bool planOnly);
  Task<GroupAnswer> lead(MemberId member);    // Transfers leadership to that member.
  Task<GroupAnswer> finalize(bool planOnly);  // Raises the metadata format.
  GroupAnswer reserve(const std::string& name, uint32_t membersMax);
  // Keeps a place for a minute for the name server `name`, which is about to join. Fails with
  // REFUSED if members and other reservations already number `membersMax`, or fill the group.

  Task<void> handOver();
  // Transfers leadership to the best successor, if this member leads and there is a successor.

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
  const std::function<kj::Promise<void>()> prepareHandover_;
  // Runs before lead() transfers leadership, to prepare the sessions (M7).

  const std::function<void()> fallSilent_;
  // Stops this leader's Raft messages until the others have had time to elect another.

  std::map<std::string, uint64_t> reservedUntilMs_;
  FifoLock turn_;
  kj::Promise<GroupAnswer> maintenance_ = nullptr;  // The latest run of maintain().
  kj::Promise<void> maintaining_;                   // Runs maintainForever().
};

}  // namespace dfs
