#pragma once
// NodeControl: what the name server asks of this store. And StoreAdmin: what tools ask.
//
// Thread: the loop's. Owner: the registration; connections.

#include "storaged/service/block_replica.h"
#include "storaged/service/set_aside_service.h"

#include <rpc-schema/cluster.capnp.h>

namespace dfs {

class Control final : public schema::NodeControl::Server {
 public:
  Control(AccessParts& parts, kj::Own<Calls> calls) : parts_(parts), calls_(kj::mv(calls)) {}

  kj::Promise<void> remove(RemoveContext context) override;
  kj::Promise<void> inventory(InventoryContext context) override;
  kj::Promise<void> intact(IntactContext context) override;
  kj::Promise<void> extents(ExtentsContext context) override;
  kj::Promise<void> sharers(SharersContext context) override;
  kj::Promise<void> trim(TrimContext context) override;
  kj::Promise<void> convert(ConvertContext context) override;
  kj::Promise<void> backups(BackupsContext context) override;
  kj::Promise<void> keepBackup(KeepBackupContext context) override;

 private:
  template <typename Context, typename Answer>
  kj::Promise<void> afterPrefetch(Context context, Answer reply);

  AccessParts& parts_;
  kj::Own<Calls> calls_;
};

class AdminAccess final : public schema::StoreAdmin::Server {
 public:
  AdminAccess(AccessParts& parts, SetAsideService& setAside, kj::Own<Calls> calls,
              kj::Function<std::string()> status)
      : parts_(parts), setAside_(setAside), calls_(kj::mv(calls)), status_(kj::mv(status)) {}

  kj::Promise<void> status(StatusContext context) override;
  kj::Promise<void> blocks(BlocksContext context) override;
  kj::Promise<void> verify(VerifyContext context) override;
  kj::Promise<void> scrub(ScrubContext context) override;
  kj::Promise<void> mend(MendContext context) override;
  kj::Promise<void> fragments(FragmentsContext context) override;
  kj::Promise<void> reconcile(ReconcileContext context) override;
  kj::Promise<void> setAside(SetAsideContext context) override;
  kj::Promise<void> readSetAside(ReadSetAsideContext context) override;
  kj::Promise<void> dropSetAside(DropSetAsideContext context) override;

 private:
  AccessParts& parts_;
  SetAsideService& setAside_;
  kj::Own<Calls> calls_;
  kj::Function<std::string()> status_;
};

}  // namespace dfs
