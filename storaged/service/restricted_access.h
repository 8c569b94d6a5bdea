#pragma once
// StorageDaemon for a restricted machine: a call reaches BlockAccess only with the leader's consent
// (A15). A read that is denied looks like one of an absent block.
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
  // `rights` outlives Calls, as the parts do.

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
