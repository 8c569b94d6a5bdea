#include "nameserver/blocks/block_guard.h"

#include "nameserver/meta/block_references.h"

namespace dfs {

Task<Outcome<GuardedBlock>> BlockGuard::guard(BlockId block) {
  auto replicas = servingReplicas(cluster_.view(), block.chain());
  if (replicas.empty()) co_return Errno::AGAIN;
  std::vector<BlockId> blocks{block};
  auto extents = co_await askExtents(env_, cluster_, replicas[0], kj::mv(blocks));
  if (!extents.ok()) co_return extents.err();

  auto store = queries_.store();
  auto references = meta::referencesTo(store, block);
  if (isLeased_(references.writable)) co_return Errno::AGAIN;
  co_await replicator_.settled();  // no power failure takes a truncation back (Y9)
  co_await replicator_.confirm();  // no other leader has granted the lease
  co_return GuardedBlock{replicas[0], kj::mv(extents->front()), references.length};
}

}  // namespace dfs
