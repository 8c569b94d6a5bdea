#pragma once
// A command's calls to the Security interface of a cluster's leader.
//
// Thread: main's; every call blocks, for about a minute at most.
// Owner: the command; the Env and the loop outlive it.
// Errors: those of common/program/command_failure.h.
// Invariant: a call is repeated when its connection drops or the leader changes, so the caller must
// allow for two executions.

#include "common/base/identity.h"
#include "common/cluster/leader_link.h"
#include "common/status/cluster.h"

#include <rpc-schema/cluster.capnp.h>

namespace dfs {

inline constexpr uint32_t kInvitationSec = 3600;  // The default lifetime of an invitation.

struct SecurityAnswer {
  Errno err = Errno::OK;
  std::string text;        // What was done, or why not.
  std::string value = {};  // The invitation, phrase, token or JSON, if the call returns one.

  const SecurityAnswer& orFail() const;
  // Unless `err` is OK, throws `text` with the exit code for `err`.
};

class SecurityClient {
 public:
  SecurityClient(Env& env, kj::WaitScope& scope, std::vector<std::string> nameservers,
                 GroupMemory memory = {});

  // security.capnp describes these calls:
  SecurityAnswer invite(Role role, const Restrictions& restrictions = {}, uint32_t count = 1,
                        uint32_t seconds = kInvitationSec);
  SecurityAnswer leave();  // Fails with BUSY if a client's key has a session at another address.
  SecurityAnswer rename(const std::string& name);
  SecurityAnswer prepare();
  SecurityAnswer phrase();
  SecurityAnswer token(bool renew);
  // Asks for the token for status pages. With `renew`, the leader replaces it first.

  std::string statusJson();
  status::Security status();
  status::Cluster clusterStatus();  // Calls Admin.status.

  // If the cluster's authority has changed, the `value` of these three is the new recovery phrase,
  // even if an answer was lost. They return when this machine has stored the new authority.
  SecurityAnswer revoke(const std::string& machine, bool planOnly, bool force, bool keepKey);
  SecurityAnswer close(bool force);
  SecurityAnswer rotate();

  SecurityAnswer whileBusy(const std::function<SecurityAnswer()>& call);
  // Repeats `call` for some seconds while it fails with BUSY. Programs take that long to notice a
  // new key, and a new leader to hear from the others.

  void pause(uint64_t ms);

 private:
  using Call = std::function<kj::Promise<SecurityAnswer>(schema::NameDoor::Client)>;
  SecurityAnswer ask(const Call& call);
  SecurityAnswer askOnce(const Call& call);
  SecurityAnswer askRotating(const Call& call);

  Env& env_;
  kj::WaitScope& scope_;
  LeaderLink link_;
  bool reached_ = false;  // A name server has answered.
};

std::string recoveryPhraseNotice(const std::string& phrase, bool replacesAnother);
// Returns several lines that set the phrase apart and say what it is for.

}  // namespace dfs
