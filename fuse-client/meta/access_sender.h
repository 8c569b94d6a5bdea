#pragma once
// Sends a batch of access times to the name server as one command.
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/meta/accesses.h"
#include "fuse-client/meta/directory_leases.h"
#include "fuse-client/meta/mutations.h"

namespace dfs {

class AccessSender final : public Accesses::Listener {
 public:
  AccessSender(DirectoryLeases& directoryLeases, Mutations& mutations);
  KJ_DISALLOW_COPY(AccessSender);

  kj::Promise<void> accessesDue(std::vector<Accesses::Access> all) override {
    return send(kj::mv(all));
  }
  bool isExclusive(InodeId ino) override { return directoryLeases_.isExclusive(ino); }

 private:
  Task<void> send(std::vector<Accesses::Access> all);

  DirectoryLeases& directoryLeases_;
  Mutations& mutations_;
};

}  // namespace dfs
