#pragma once
// The versions that this store has set aside (C17) or rolled back (B14), as tools and the name server see them.
//
// Thread: the loop's. Owner: Server; it outlives Calls. The messages outlive the calls.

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

  // As in schema::StoreAdmin.
  void list(Admin::SetAsideParams::Reader params, Admin::SetAsideResults::Builder results);
  Task<Errno> read(Admin::ReadSetAsideParams::Reader params,
                   Admin::ReadSetAsideResults::Builder results);
  Task<Errno> drop(capnp::List<schema::SetAsideVersion>::Reader versions);

 private:
  std::set<SetAsideKey> rolledBack();  // of the chains that it serves; others are resynced

  ViewKeeper& keeper_;
  BlockStore& store_;
  SetAsideShelf& shelf_;
};

}  // namespace dfs
