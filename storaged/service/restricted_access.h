#pragma once
// The StorageDaemon interface for a restricted machine. A call is passed on to BlockAccess only if
// the leader permits the session's access to its blocks (A15). A denied read fails with NO_BLOCK,
// as if the block did not exist.
//
// Thread: the loop's. Owner: its connection.

#include "storaged/service/block_access.h"
#include "storaged/service/block_rights.h"

namespace dfs {

class RestrictedAccess final : public schema::StorageDaemon::Server {
 public:
  RestrictedAccess(AccessParts& parts, BlockRights& rights, kj::Own<Calls> calls, MachineId machine)
      : rights_(rights),
        machine_(machine),
        inner_(parts, kj::addRef(*calls)),
        calls_(kj::mv(calls)) {}
  // `rights` and `parts` must outlive `calls`.

  kj::Promise<void> read(ReadContext context) override;
  kj::Promise<void> write(WriteContext context) override;
  kj::Promise<void> sync(SyncContext context) override;
  kj::Promise<void> readSmall(ReadSmallContext context) override;
  kj::Promise<void> writeSmall(WriteSmallContext context) override;
  kj::Promise<void> update(UpdateContext context) override;
  kj::Promise<void> checksums(ChecksumsContext context) override;

 private:
  kj::Promise<void> guarded(uint64_t session, std::vector<BlockRights::Need> needs,
                            kj::Function<kj::Promise<void>()> call,
                            kj::Function<void(Errno)> refuse);

  BlockRights& rights_;
  const MachineId machine_;
  BlockAccess inner_;
  kj::Own<Calls> calls_;
};

}  // namespace dfs
