#pragma once
// The state of a store, on which the journal, reads, updates, checkpoints and recovery work. Each
// part uses only those before it.
//
// Thread: the loop's. Owner: DiskBlockStore.

#include "common/storage/ballast.h"
#include "storaged/block/checkpoint_trigger.h"
#include "storaged/block/intent_log.h"
#include "storaged/block/patient_disk.h"
#include "storaged/block/reloading_disk.h"
#include "storaged/block/repaired_units.h"
#include "storaged/block/room.h"
#include "storaged/block/store_health.h"
#include "storaged/block/unit_allocator.h"
#include "storaged/block/write_back.h"

namespace dfs::block {

struct StoreParts {
  StoreParts(Env& host, kj::Own<SinceCell> since, StoreUse use)
      : disk(host, [this]() { segments.makeDoWithFewerFiles(); }),
        env{host.clock, host.random, host.network, reloading},
        cell(kj::mv(since)),
        health(env.clock, *cell, use) {}

  double backlog() {
    // Returns what the next checkpoint has to store, as a share of the amount that should cause
    // one.
    constexpr double kIndexBytes = 2 << 20, kDroppedSlots = 16'384;
    auto sumBytes = static_cast<double>(sumSlots.changedCount() * kSlotBytes[kSumsKind]);
    return std::max({static_cast<double>(kv.bytesSinceCommit()) / kIndexBytes,
                     static_cast<double>(allocator.droppedSlots()) / kDroppedSlots,
                     sumBytes / (static_cast<double>(log.capacity()) / 2)});
  }

  PatientDisk disk;
  ReloadingDisk reloading{disk};
  Env env;
  kj::Own<SinceCell> cell;
  StoreHealth health;
  CheckpointTrigger checkpoint{env.clock};
  Ballast ballast{env};
  Segments segments{env, health};
  WriteBack writeBack{segments};
  SumSlots sumSlots{env.clock, segments, writeBack, ballast};
  IndexKv kv{env, health, [this]() -> kj::Promise<Errno> { return sumSlots.writePlaced(); }};
  SlotPool pool{segments, kv};
  BlockIndex index{kv, pool, sumSlots, health};
  UnitAllocator allocator{index, pool, segments};
  Room room{env, pool, allocator, checkpoint};
  RepairedUnits repaired;
  IntentLog log{env, ballast, room.space().totalBytes};
};

}  // namespace dfs::block
