#pragma once
// Serves Session.apply, which takes one mutation through its stages: prepare, admit, invalidate,
// propose, reply. Also serves Session.sync, which waits until the applied mutations are durable.
//
// Thread: the loop's. Owner: Sessions, for one term; it outlives its promises.

#include "nameserver/session/commands/command_proposer.h"
#include "nameserver/session/commands/command_replies.h"
#include "nameserver/session/commands/unsynced_commands.h"

namespace dfs {

class CommandPipeline {
 public:
  using Rpc = schema::Session;

  CommandPipeline(Queries& queries, Replicator& replicator, RollbackDetector& cluster,
                  GracePeriod& grace, LeaseService& leases, ClientCaches& caches,
                  CommandAdmission& admission, CommandProposer& proposer, CommandReplies& replies,
                  UnsyncedCommands& unsynced)
      : queries_(queries),
        replicator_(replicator),
        cluster_(cluster),
        grace_(grace),
        leases_(leases),
        caches_(caches),
        admission_(admission),
        proposer_(proposer),
        replies_(replies),
        unsynced_(unsynced) {}
  KJ_DISALLOW_COPY(CommandPipeline);

  Task<Errno> apply(CallOrigin caller, Rpc::ApplyParams::Reader params,
                    Rpc::ApplyResults::Builder results);
  // Returns an error only for a malformed command. Other refusals are in the outcome.
  Task<Errno> publishMany(CallOrigin caller, Rpc::PublishManyParams::Reader params,
                          Rpc::PublishManyResults::Builder results);
  using Calls = capnp::List<Rpc::ApplyParams>::Reader;
  static bool arePublishes(Calls calls);
  // Returns whether all calls are file commits, and there are at most kPublishesPerCallMax.
  kj::Promise<void> publishAll(CallOrigin caller, Calls calls,
                               capnp::List<Rpc::ApplyResults>::Builder replies);
  Task<Errno> sync(CallOrigin caller, Rpc::SyncParams::Reader params,
                   Rpc::SyncResults::Builder results);
  uint64_t commandCount() const { return commandCount_; }

 private:
  kj::Own<Watches::Change> invalidate(SessionId id, Rpc::ApplyParams::Reader params);
  InodeId createdButLeasedToOther(SessionId id, schema::Command::Reader command,
                                  schema::Outcome::Reader outcome);

  Queries& queries_;
  Replicator& replicator_;
  RollbackDetector& cluster_;
  GracePeriod& grace_;
  LeaseService& leases_;
  ClientCaches& caches_;
  CommandAdmission& admission_;
  CommandProposer& proposer_;
  CommandReplies& replies_;
  UnsyncedCommands& unsynced_;
  uint64_t commandCount_ = 0;
};

}  // namespace dfs
