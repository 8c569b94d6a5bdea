#pragma once
// A command's calls to the Security interface of a cluster's leader.
//
// Thread: main's; every call blocks, for about a minute at most. Owner: the command; the Env and the loop outlive it.
// Errors: those of common/program/command_failure.h.
// Invariant: a call is repeated when its connection drops or the leader changes, so the caller must allow for two executions.

#include "common/base/identity.h"
#include "common/cluster/leader_link.h"
#include "common/status/cluster.h"

#include <rpc-schema/cluster.capnp.h>

namespace dfs {

inline constexpr uint32_t kInvitationSec = 3600;  // unless a person says otherwise

struct SecurityAnswer {
  Errno err = Errno::OK;
  std::string text;        // what was done, or why not
  std::string value = {};  // the invitation, phrase, token or JSON, if the call has one

  const SecurityAnswer& orFail() const;  // throws `text` with the exit code of `err`
};

class SecurityClient {
 public:
  SecurityClient(Env& env, kj::WaitScope& scope, std::vector<std::string> nameservers,
                 GroupMemory memory = {});

  // As in security.capnp.
  SecurityAnswer invite(Role role, const Restrictions& restrictions = {}, uint32_t count = 1,
                        uint32_t seconds = kInvitationSec);
  SecurityAnswer leave();  // BUSY: a client's key has a session at another address
  SecurityAnswer rename(const std::string& name);
  SecurityAnswer prepare();
  SecurityAnswer phrase();
  SecurityAnswer token(bool renew);
  std::string statusJson();
  status::Security status();
  status::Cluster clusterStatus();  // Admin.status

  // The value of these is the new recovery phrase if the authority has changed, also when an answer was lost. They return when this
  // machine has stored the new authority.
  SecurityAnswer revoke(const std::string& machine, bool planOnly, bool force, bool keepKey);
  SecurityAnswer close(bool force);
  SecurityAnswer rotate();

  SecurityAnswer whileBusy(const std::function<SecurityAnswer()>& call);
  // Repeats it for some seconds: programs take that long to notice a new key, and a new leader to hear the others.
  void pause(uint64_t ms);

 private:
  using Call = std::function<kj::Promise<SecurityAnswer>(schema::NameDoor::Client)>;
  SecurityAnswer ask(const Call& call);
  SecurityAnswer askOnce(const Call& call);
  SecurityAnswer askRotating(const Call& call);

  Env& env_;
  kj::WaitScope& scope_;
  LeaderLink link_;
  bool reached_ = false;  // a name server has answered
};

std::string recoveryPhraseNotice(const std::string& phrase, bool replacesAnother);
// Several lines that set it apart and say what it is for.

}  // namespace dfs
