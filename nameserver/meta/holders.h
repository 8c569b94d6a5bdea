#pragma once
// The table of the sessions that may hold leases and locks (S9), and of those that have suspended
// writes (G17). It only records what the leader says; session/base/holders has the protocol.
//
// Thread: the loop's.

#include "nameserver/meta/queries.h"
#include "nameserver/meta/store.h"

#include <rpc-schema/command.capnp.h>

namespace dfs::meta {

void addHolder(Store& store, const Holder& holder);
Errno applyNoteHolders(Store& store, schema::NoteHolders::Reader r);

}  // namespace dfs::meta
