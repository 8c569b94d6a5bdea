#pragma once
// The state of a store, on which the journal, reads, updates, checkpoints and recovery work. Each part uses only those before it.
//
// Thread: the loop's. Owner: DiskBlockStore.

#include "common/storage/ballast.h"
#include "storaged/block/checkpoint_trigger.h"
#include "storaged/block/intent_log.h"
#include "storaged/block/repaired_units.h"
#include "storaged/block/room.h"
#include "storaged/block/store_health.h"
#include "storaged/block/unit_allocator.h"
#include "storaged/block/write_back.h"

namespace dfs::block {

struct StoreParts {
  StoreParts(Env& host, kj::Own<Kv> kv, kj::Own<SinceCell> since)
      : env(host), cell(kj::mv(since)), index(kj::mv(kv), pool) {}

  Env& env;
  kj::Own<SinceCell> cell;
  StoreHealth health{*cell};
  CheckpointTrigger checkpoint{env.clock};
  Ballast ballast{env};
  Segments segments{env};
  SlotPool pool{segments};
  BlockIndex index;
  UnitAllocator allocator{index, pool, segments};
  Room room{env, pool, allocator, checkpoint};
  RepairedUnits repaired;
  WriteBack writeBack{segments};
  IntentLog log{env, ballast, room.space().totalBytes};
};

}  // namespace dfs::block
