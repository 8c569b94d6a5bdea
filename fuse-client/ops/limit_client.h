#pragma once
// Lists and changes load limits by calls to the name server.
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/vfs/load_limits.h"
#include "fuse-client/vfs/soft_timeout.h"

namespace dfs {

class LimitClient final : public LoadLimits {
 public:
  LimitClient(MetadataClient& metadata, SoftTimeout soft) : metadata_(metadata), soft_(soft) {}
  KJ_DISALLOW_COPY(LimitClient);

  kj::Promise<Outcome<LimitListing>> list(Caller caller) override;
  kj::Promise<Errno> set(LoadLimit limit, uint32_t forSec, Caller caller) override;

 private:
  MetadataClient& metadata_;
  const SoftTimeout soft_;
};

}  // namespace dfs
