#pragma once
// Implements IntegrityChecks by calls to the name server.
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/history/past_tree.h"
#include "fuse-client/vfs/integrity.h"
#include "fuse-client/vfs/soft_timeout.h"

namespace dfs {

class IntegrityClient final : public IntegrityChecks {
 public:
  IntegrityClient(MetadataClient& metadata, PastTree& tree, Past& history, SoftTimeout soft)
      : metadata_(metadata), tree_(tree), history_(history), soft_(soft) {}
  KJ_DISALLOW_COPY(IntegrityClient);

  kj::Promise<Outcome<Integrity>> check(InodeId file, Depth depth) override {
    return soft_(ask(file, depth));
  }
  kj::Promise<Outcome<bool>> suspectsLoss() override { return soft_(askSuspicion()); }

 private:
  Task<Outcome<Integrity>> ask(InodeId file, Depth depth);
  Task<Outcome<bool>> askSuspicion();
  Task<Outcome<bool>> hasMaskedRows(InodeId file);

  MetadataClient& metadata_;
  PastTree& tree_;
  Past& history_;
  const SoftTimeout soft_;
};

}  // namespace dfs
