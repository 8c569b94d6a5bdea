#pragma once
// Manages mirrors and backup jobs by calls to the name server.
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/vfs/offsite.h"
#include "fuse-client/vfs/soft_timeout.h"

namespace dfs {

class OffsiteClient final : public Offsite {
 public:
  OffsiteClient(MetadataClient& metadata, SoftTimeout soft) : metadata_(metadata), soft_(soft) {}
  KJ_DISALLOW_COPY(OffsiteClient);

  kj::Promise<Outcome<OffsiteRecords>> records(Caller caller) override;
  kj::Promise<Outcome<std::vector<PathSettings>>> settingsBelow(InodeId directory,
                                                                Caller caller) override {
    return soft_(askSettings(directory, kj::mv(caller)));
  }
  kj::Promise<Outcome<Evicted>> addMirror(MirrorInfo mirror, Caller caller) override;
  kj::Promise<Errno> claimMirror(InodeId directory, bool force, Caller caller) override;
  kj::Promise<Errno> putMirror(MirrorInfo mirror, Caller caller) override;
  kj::Promise<Errno> removeMirror(InodeId directory, Caller caller) override;
  kj::Promise<Errno> putBackupJob(BackupJob job, Caller caller) override;
  kj::Promise<Errno> removeBackupJob(BackupJob job, Caller caller) override;

 private:
  using Fill = kj::Function<void(schema::OffsiteChange::Builder)>;
  Task<Outcome<std::vector<PathSettings>>> askSettings(InodeId directory, Caller caller);
  Task<Outcome<Evicted>> ask(Caller caller, Fill fill, bool force);
  Task<Errno> change(Caller caller, Fill fill, bool force = false);

  MetadataClient& metadata_;
  const SoftTimeout soft_;
};

}  // namespace dfs
