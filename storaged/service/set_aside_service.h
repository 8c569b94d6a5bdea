#pragma once
// Reports, reads and drops, for tools and the name server, the block versions that this store has
// set aside after an outage (C17) or rolled back at a start (B14).
//
// Thread: the loop's. Owner: StorageServer; the service outlives Calls. The RPC messages must
// outlive the calls that take them.

#include "storaged/cold/cold_data.h"
#include "storaged/replica/late_comparison.h"

#include <rpc-schema/cluster.capnp.h>
#include <rpc-schema/storage.capnp.h>

namespace dfs {

LateComparison::Sources lateSources(ColdData& cold, AskFates askFates);

class SetAsideService {
 public:
  using Admin = schema::StoreAdmin;

  SetAsideService(ViewKeeper& keeper, BlockStore& store, SetAsideShelf& shelf)
      : keeper_(keeper), store_(store), shelf_(shelf) {}
  KJ_DISALLOW_COPY(SetAsideService);

  void report(schema::Registration::Report::Builder b);

  // These implement setAside, readSetAside and dropSetAside of schema::StoreAdmin.
  void list(Admin::SetAsideParams::Reader params, Admin::SetAsideResults::Builder results);
  Task<Errno> read(Admin::ReadSetAsideParams::Reader params,
                   Admin::ReadSetAsideResults::Builder results);
  Task<Errno> drop(capnp::List<schema::SetAsideVersion>::Reader versions);

 private:
  std::set<SetAsideKey> rolledBack();
  // Covers only the chains that this store serves, because the others are resynced.

  ViewKeeper& keeper_;
  BlockStore& store_;
  SetAsideShelf& shelf_;
};

}  // namespace dfs
