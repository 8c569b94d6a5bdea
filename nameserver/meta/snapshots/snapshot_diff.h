#pragma once
// Answers Session.diff: one page of the differences between two snapshots, as one user may see them
// (E1, E2). fuse-client/vfs/diff.h describes the parts and their entries.
//
// Thread: the loop's. A function of the store alone. It examines a bounded number of records.

#include "common/base/identity.h"
#include "common/base/kv.h"
#include "common/base/outcome.h"

#include <rpc-schema/namespace.capnp.h>

#include <optional>

namespace dfs::meta {

Errno diffSnapshots(Kv& kv, const std::optional<Restrictions>& restrictions,
                    schema::DiffQuery::Reader query, schema::DiffPage::Builder page);

}  // namespace dfs::meta
