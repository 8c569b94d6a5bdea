#pragma once
// Queries usage and free space, and manages quotas, by calls to the name server.
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/meta/statfs_cache.h"
#include "fuse-client/vfs/quotas.h"
#include "fuse-client/vfs/soft_timeout.h"

namespace dfs {

class QuotaClient final : public Quotas {
 public:
  QuotaClient(MetadataClient& metadata, StatfsCache& statfs, QuotaCredits& credits,
              SoftTimeout soft, bool readOnly)
      : metadata_(metadata), statfs_(statfs), credits_(credits), soft_(soft), readOnly_(readOnly) {}
  KJ_DISALLOW_COPY(QuotaClient);

  kj::Promise<Outcome<DirectoryUsage>> usage(InodeId directory, Freshness freshness) override;
  kj::Promise<Outcome<std::vector<DirectoryUsage>>> list(InodeId directory, Caller caller) override;
  kj::Promise<Outcome<std::vector<DirectoryUsage>>> listWithDefaults(InodeId directory,
                                                                     Caller caller) override;
  kj::Promise<Outcome<ByOwner>> history(InodeId directory, Caller caller) override {
    return sumHistory(directory, kj::mv(caller));
  }
  kj::Promise<Errno> set(InodeId directory, Usage limit, Caller caller) override;
  kj::Promise<Errno> setDefault(InodeId directory, Usage eachLimit, Caller caller) override;
  Task<Outcome<FsStat>> statfs(InodeId ino);  // Implements Vfs::statfs().

 private:
  Task<Outcome<std::vector<DirectoryUsage>>> listAll(InodeId directory, Caller caller,
                                                     bool defaults);
  Task<Outcome<ByOwner>> sumHistory(InodeId directory, Caller caller);

  MetadataClient& metadata_;
  StatfsCache& statfs_;
  QuotaCredits& credits_;
  const SoftTimeout soft_;
  const bool readOnly_;
};

}  // namespace dfs
