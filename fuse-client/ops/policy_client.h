#pragma once
// Implements Policies by calls to the name server, and converts files to their storage policy.
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/ops/open_files.h"
#include "fuse-client/vfs/policies.h"
#include "fuse-client/vfs/soft_timeout.h"
#include "fuse-client/write/relocator.h"

namespace dfs {

class PolicyClient final : public Policies {
 public:
  PolicyClient(Session& session, MetadataClient& metadata, FileTable& files, Relocator& relocator,
               OpenFiles& openFiles, SoftTimeout soft, kj::TaskSet& tasks, bool readOnly);
  KJ_DISALLOW_COPY(PolicyClient);

  kj::Promise<Outcome<DirectoryPolicy>> nearest(InodeId directory) override;
  kj::Promise<Outcome<std::vector<DirectoryPolicy>>> list(InodeId directory,
                                                          Caller caller) override;
  kj::Promise<Outcome<PolicyPlan>> plan(InodeId directory, std::optional<StoragePolicy> policy,
                                        std::optional<ColdRule> cold) override;
  kj::Promise<Errno> set(InodeId directory, std::optional<StoragePolicy> policy,
                         std::optional<StoragePolicy> expected, Caller caller,
                         ColdChange cold) override;
  kj::Promise<Outcome<FilePlacement>> placement(InodeId file) override;
  kj::Promise<Outcome<ConversionStep>> convert(InodeId file, uint64_t offset,
                                               FileHandle keeper) override;

 private:
  struct RowPage {
    capnp::Response<schema::Session::RowsResults> answer;
    std::optional<uint64_t> next;  // The block index at which the next page begins.
    PlacementRule rule;
  };
  Task<Outcome<RowPage>> savedRows(InodeId file, uint64_t first);
  // Fetches a page of the file's committed block map, and waits until the view has its chains.
  Task<Outcome<std::vector<DirectoryPolicy>>> listAll(InodeId directory, Caller caller);
  Task<Outcome<FilePlacement>> sumPlacement(InodeId file);
  Task<Outcome<ConversionStep>> convertNext(InodeId file, uint64_t offset, FileHandle keeper);

  Session& session_;
  MetadataClient& metadata_;
  FileTable& files_;
  Relocator& relocator_;
  OpenFiles& openFiles_;
  const SoftTimeout soft_;
  kj::TaskSet& tasks_;
  const bool readOnly_;
};

}  // namespace dfs
