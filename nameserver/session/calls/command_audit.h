#pragma once
// Writes audit lines for the session RPCs that change tokens, quotas, policies, limits, retention,
// snapshots or mirrors, or that destroy old data (A23).
//
// Thread: the loop's. Owner: Sessions, for one term. This object outlives its promises.
// Invariant: such a call leaves a line even if it is cancelled, because its command may still take
// effect.

#include "common/net/audit_log.h"
#include "nameserver/meta/queries.h"
#include "nameserver/session/base/session_table.h"

#include <rpc-schema/namespace.capnp.h>

#include <string>
#include <utility>
#include <vector>

namespace dfs {

class CommandAudit {
 public:
  using Rpc = schema::Session;

  CommandAudit(Clock& clock, Queries& queries)
      : queries_(queries), refusals_(kj::refcounted<AuditLog>(clock)) {}
  KJ_DISALLOW_COPY(CommandAudit);

  template <typename Params, typename Results>
  kj::Promise<Errno> around(const LiveSession& session, Params params, Results results,
                            kj::FunctionParam<kj::Promise<Errno>()> handle) {
    // Wraps any call of a session. The call is described before it runs, because the names that it
    // refers to may be gone afterwards.
    if constexpr (requires { actionsOf(params); }) {
      // A restricted client cannot reach the tokens, but might repeat a request id to feign that.
      constexpr bool isAboutTokens = requires {
        params.getCommand();
      }
      || requires {
        params.getCommands();
      };
      auto actions = isAboutTokens && session.restrictions ? Actions() : actionsOf(params);
      if (!actions.empty()) {
        auto call = kj::heap<Call>(*refusals_, session.auditName, kj::mv(actions));
        return handle().then([call = kj::mv(call), results](Errno err) mutable {
          call->finish(err, results.asReader());
          return err;
        });
      }
    }
    return handle();
  }

 private:
  struct Action {
    uint32_t uid;
    std::string text;
    unsigned index = 0;  // The command's position in its batch.
  };
  using Actions = std::vector<Action>;

  class Call {
   public:
    Call(AuditLog& refusals, std::string caller, Actions actions)
        : refusals_(refusals), caller_(kj::mv(caller)), actions_(kj::mv(actions)) {}
    ~Call() noexcept(false);
    KJ_DISALLOW_COPY(Call);

    template <typename Results> void finish(Errno err, Results results) {
      for (auto& action : std::exchange(actions_, {})) {
        auto outcome = err;
        if constexpr (requires { results.getOutcome(); }) {
          if (err == Errno::OK) outcome = results.getOutcome().getErr();
        } else if constexpr (requires { results.getOutcomes(); }) {
          if (err == Errno::OK && action.index < results.getOutcomes().size())
            outcome = results.getOutcomes()[action.index];
        } else if constexpr (requires { results.getPurged(); }) {
          if (err == Errno::OK && results.getPurged() == 0) continue;
        }
        write(action, outcome);
      }
    }

   private:
    void write(const Action& action, Errno outcome);

    AuditLog& refusals_;
    const std::string caller_;
    Actions actions_;  // The actions that have no audit line yet.
  };

  struct TokenDirectories;

  Actions actionsOf(Rpc::SetQuotaParams::Reader params);
  Actions actionsOf(Rpc::SetDefaultQuotaParams::Reader params);
  Actions actionsOf(Rpc::SetPolicyParams::Reader params);
  Actions actionsOf(Rpc::KeepingParams::Reader params);
  Actions actionsOf(Rpc::PurgeParams::Reader params);
  Actions actionsOf(Rpc::ChangeSnapshotsParams::Reader params);
  Actions actionsOf(Rpc::ChangeOffsiteParams::Reader params);
  Actions actionsOf(Rpc::SetLoadLimitParams::Reader params);
  Actions actionsOf(Rpc::ApplyParams::Reader params);
  Actions actionsOf(Rpc::ApplyInOrderParams::Reader params) {
    return inBatch(params.getCommands());
  }
  Actions actionsOf(Rpc::TakeOverParams::Reader params) { return inBatch(params.getCommands()); }

  Actions inBatch(capnp::List<Rpc::Ordered>::Reader commands);
  std::string tokenChange(schema::Command::Do::Reader what, TokenDirectories& known);
  std::string tokenAt(uint64_t parent, Bytes name, TokenDirectories& known);
  std::string snapshotChange(schema::SnapshotChange::Reader change, uint64_t rollsBack);
  std::string offsiteChange(schema::OffsiteChange::Reader change);
  // The four functions above return an empty string for a change that needs no audit line.
  std::string pathOf(uint64_t ino);

  Queries& queries_;
  kj::Own<AuditLog> refusals_;
};

}  // namespace dfs
