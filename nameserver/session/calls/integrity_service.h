#pragma once
// The single test of whether a file's data is intact (J10). It compares the file's block map with
// what the serving members of its chains can read. No data is read.
//
// Thread: the loop's. Owner: Sessions, for one term. This object outlives its promises.

#include "nameserver/blocks/damage_audit.h"
#include "nameserver/cluster/store_blocks.h"
#include "nameserver/session/base/tree_requests.h"
#include "nameserver/session/snapshots/restored_blocks.h"

namespace dfs {

class IntegrityService {
 public:
  using Rpc = schema::Session;

  IntegrityService(Env& env, Queries& queries, StoreAccess& cluster, DamageAudit& audit,
                   RestoredBlocks& restored)
      : env_(env), queries_(queries), cluster_(cluster), audit_(audit), restored_(restored) {}
  KJ_DISALLOW_COPY(IntegrityService);

  Task<Errno> serve(TreeClient client, Rpc::CheckFileParams::Reader params,
                    Rpc::CheckFileResults::Builder results);
  // Throws OVERLOADED while the stores give no verdict although none of them is down. The client
  // then asks again.

  Task<Errno> serve(TreeClient client, Rpc::SuspectsLossParams::Reader params,
                    Rpc::SuspectsLossResults::Builder results);

  Task<Errno> checkClone(schema::Command::Reader command);
  // Fails with IO if the command would copy a block that is known to be lost.

 private:
  struct RowRange {
    InodeId file;
    uint64_t snapshot, first, count;
  };
  using Rows = std::vector<meta::IndexedRow>;
  struct ChainFindings {
    Rows unreadable;
    std::optional<Rpc::Integrity> verdict;
    // The verdict on `unreadable`. If it is unset, the client must ask again.
  };

  Rows rowsOf(const RowRange& range);
  bool suspects(ChainId chain);
  Task<std::optional<Rpc::Integrity>> check(RowRange range, Rows rows, bool suspectedOnly);
  Task<ChainFindings> askChain(ChainId id, Rows rows);
  bool isOffline(NodeId id);
  bool hasStoreDown(const ChainInfo& chain);
  std::set<ErasureCode> codesOutOfReach(const ChainInfo& chain);
  // Returns the codes whose stripes have too few stores up to be decoded.

  Task<Outcome<Rows>> rowsOutOfReach(ChainReplica head, Rows rows);
  // REQUIRES: `rows` is not empty, and all of its blocks belong to the head's chain.

  Env& env_;
  Queries& queries_;
  StoreAccess& cluster_;
  DamageAudit& audit_;
  RestoredBlocks& restored_;
};

}  // namespace dfs
