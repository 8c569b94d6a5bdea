#pragma once
// The last stage of CommandPipeline: adds attributes, leases and the right to cache to an outcome.
//
// Thread: the loop's. Owner: Sessions, for one term.
// Invariant: these additions come from the current state, because the outcome of a retry may be old
// (X1).

#include "nameserver/session/calls/lease_grants.h"
#include "nameserver/session/commands/command_admission.h"

namespace dfs {

class CommandReplies {
 public:
  using Rpc = schema::Session;

  CommandReplies(Queries& queries, OrphanPins& pins, LeaseService& leases, ClientCaches& caches,
                 LeaseGrants& grants)
      : queries_(queries), pins_(pins), leases_(leases), caches_(caches), grants_(grants) {}
  KJ_DISALLOW_COPY(CommandReplies);

  void build(SessionId id, Rpc::ApplyParams::Reader params, PendingCommand& applied,
             Rpc::ApplyResults::Builder results);

 private:
  void notePublished(SessionId id, schema::Publish::Reader publish);
  void addAccessed(SessionId id, capnp::List<schema::Access>::Reader accesses,
                   Rpc::ApplyResults::Builder results);
  bool addRenamed(SessionId id, schema::Rename::Reader rename, Rpc::ApplyResults::Builder results);
  // Returns false if the client may not cache the names of the rename.
  void offerSource(SessionId id, InodeId file, Rpc::ApplyResults::Builder results);
  // Offers the lease of the source directory of a link: the directory that `file` is counted in.
  bool addInode(SessionId id, const InodeAttr& attr, bool created,
                Rpc::ApplyResults::Builder results);
  // Returns false if another client holds the inode's lease, or the session may not see the inode.

  Queries& queries_;
  OrphanPins& pins_;
  LeaseService& leases_;
  ClientCaches& caches_;
  LeaseGrants& grants_;
};

}  // namespace dfs
