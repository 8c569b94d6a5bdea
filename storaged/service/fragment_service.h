#pragma once
// Serves schema::Fragments: the calls from a chain's members to the members of its stripes, and
// from those to the chain's head.
//
// Thread: the loop's. Owner: its connection. An upload's memory goes with its capability.

#include "storaged/service/block_access.h"

namespace dfs {

class FragmentService final : public schema::Fragments::Server {
 public:
  FragmentService(AccessParts& parts, kj::Own<Calls> calls)
      : parts_(parts), calls_(kj::mv(calls)) {}

  kj::Promise<void> read(ReadContext context) override;
  kj::Promise<void> manifest(ManifestContext context) override;
  kj::Promise<void> list(ListContext context) override;
  kj::Promise<void> summary(SummaryContext context) override;
  kj::Promise<void> confirm(ConfirmContext context) override;
  kj::Promise<void> upload(UploadContext context) override;
  kj::Promise<void> seal(SealContext context) override;
  kj::Promise<void> remove(RemoveContext context) override;
  kj::Promise<void> syncChain(SyncChainContext context) override;
  kj::Promise<void> suspect(SuspectContext context) override;

 private:
  AccessParts& parts_;
  kj::Own<Calls> calls_;
};

}  // namespace dfs
