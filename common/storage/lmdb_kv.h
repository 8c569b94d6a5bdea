#pragma once
// A Kv on disk: OverlayKv over LMDB.
//
// Commits are fully synced (no NOSYNC, no WRITEMAP: those lose or corrupt after a power cut).
// A write transaction must begin and end on one thread, so each store has one thread of its own; the loop reads the last commit
// through verified pages (lmdb_snapshot.h). Damage of any kind is an exception for which isDamage() holds, never a wrong answer.

#include "common/base/kv.h"

#include <kj/string.h>

namespace dfs {

kj::Promise<kj::Own<Kv>> openLmdbKv(kj::StringPtr directory);
// Makes the directory if it is not there. Throws with a sentence if it cannot be opened. Once per directory and process.

kj::Own<Kv> readLmdbKv(kj::StringPtr directory);
// Changes nothing there: what is written stays in memory, whatever commit() says.

}  // namespace dfs
