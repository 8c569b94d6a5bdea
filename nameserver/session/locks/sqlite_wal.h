#pragma once
// Keeps an SQLite database in WAL mode to one mount at a time (V11). The database's connections
// share the file DATABASE-shm as memory, which is coherent within one kernel only. FUSE does not
// report mappings, so SQLite is recognised by its locks.
//
// Thread: the loop's. No state of its own.

#include "nameserver/meta/queries.h"
#include "nameserver/session/locks/lock_table.h"

namespace dfs {

std::vector<SessionId> otherWalUsers(Queries& queries, const LockTable& locks, SessionId session,
                                     const FileLock& lock);
// If this is a lock that SQLite takes to begin using a database, returns the other sessions that
// have the database open in WAL mode. The lock must be refused if there are any.

}  // namespace dfs
