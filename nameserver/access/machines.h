#pragma once
// The leader's administration of a secure cluster: invitations, revocation, rotation and conversion
// (A6, A10 to A13).
//
// Thread: the loop's. Owner: Leader; lives for one term, and its calls end with it.
// Invariants:
//   1. Commands run one at a time, and each is computed from the state after the previous one.
//   2. A committed change is enforced at this name server before it is answered.

#include "common/net/access.h"
#include "nameserver/access/access_changes.h"
#include "nameserver/access/machine_report.h"
#include "nameserver/access/roster_sync.h"
#include "nameserver/session/sessions.h"

namespace dfs {

struct SecurityReply {
  // The reply of a method of schema::Security.
  Errno err = Errno::OK;
  std::string text = {};
  std::string value = {};  // An invitation, a recovery phrase, a token or JSON.
  Certificates certificates = {};
  meta::MachineRecord machine = {};
};

struct InviteRequest {
  Role role = Role::NONE;
  Restrictions restrictions;
  uint32_t count = 0;
  uint32_t seconds = 0;
};

struct RevokeRequest {
  std::string machine;
  bool planOnly = false, force = false, keepKey = false;
};

class Machines {
 public:
  struct Group {
    std::function<GroupFacts()> facts;
    std::function<MachineId(MemberId)> machineOf;  // Returns the machine of another member.
    std::function<kj::Promise<GroupAnswer>(MemberId, bool planOnly)> remove;
  };

  Machines(Env& env, Queries& queries, Replicator& replicator, Fences& cluster, Sessions& sessions,
           RosterSync& rosterSync, Group group);
  ~Machines() noexcept(false);
  KJ_DISALLOW_COPY(Machines);

  using Command = kj::Function<Task<SecurityReply>(Machines&)>;
  kj::Promise<SecurityReply> run(RpcCaller caller, Command command);
  // Runs `command`, which calls one of the methods below, after all earlier commands.

  Task<SecurityReply> enroll(RpcCaller caller, std::string secret, std::string publicKey,
                             std::string name);
  Task<SecurityReply> rename(RpcCaller caller, std::string name);
  Task<SecurityReply> leave(RpcCaller caller);
  Task<SecurityReply> invite(RpcCaller caller, InviteRequest request);
  Task<SecurityReply> revoke(RpcCaller caller, RevokeRequest request);
  Task<SecurityReply> mergeRevoked(RpcCaller store, std::vector<MachineId> revoked);
  Task<SecurityReply> status();
  Task<SecurityReply> prepare(RpcCaller caller);
  Task<SecurityReply> close(RpcCaller caller, bool force);
  Task<SecurityReply> rotate(RpcCaller caller);
  Task<SecurityReply> phrase(RpcCaller caller);
  Task<SecurityReply> token(RpcCaller caller, bool renew);
  // Returns the token for status pages. With `renew`, replaces it first.

  bool awaitsRevocations(const RpcCaller& caller);
  // Returns true if the metadata was restored, and the stores may yet report that this caller is
  // revoked (A12).

 private:
  Task<SecurityReply> inTurn(RpcCaller caller, Command command);
  Task<Errno> commit(AccessChanges changes);
  Task<void> listServersForever();
  Task<SecurityReply> listServers();
  Task<void> listServer(MachineId id, std::string name);
  Task<SecurityReply> planRevocation(RpcCaller caller, RevokeRequest request, MachineId id);
  Outcome<InodeId> directoryAt(const std::string& path);
  MachineFacts facts();
  std::string currentPhrase();
  int64_t nowSec() { return env_.clock.wallTime().sec; }

  Env& env_;
  Queries& queries_;
  Replicator& replicator_;
  Fences& cluster_;
  Sessions& sessions_;
  RosterSync& rosterSync_;
  const Group group_;
  bool storesHeard_ = false;
  FifoLock turn_;
  kj::Canceler calls_;
  kj::Promise<void> listing_ = nullptr;
};

}  // namespace dfs
