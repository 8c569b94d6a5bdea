#pragma once
// Implements ChangeFeed by calls to the name server.
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/ops/inode_refs.h"
#include "fuse-client/vfs/changes.h"

namespace dfs {

class ChangeClient final : public ChangeFeed {
 public:
  ChangeClient(Session& session, InodeRefs& refs) : session_(session), refs_(refs) {}
  KJ_DISALLOW_COPY(ChangeClient);

  kj::Promise<Outcome<ChangePage>> read(ChangeQuery query) override;
  kj::Promise<Outcome<NewerEntries>> newerEntries(InodeId directory, uint64_t cookie,
                                                  Time since) override;
  SessionId session() override { return session_.id(); }
  Time now() override { return session_.clock().wallTime(); }

 private:
  Task<Outcome<ChangePage>> ask(ChangeQuery query);

  Session& session_;
  InodeRefs& refs_;
};

}  // namespace dfs
