#pragma once
// Wires together the classes for chain replication at one store.
//
// Thread: the loop's. Owner: Server. Members refer only to those above them, but the
// pipeline owns the running writes of `head` (see head_writer.h).

#include "storaged/replica/block_receiver.h"
#include "storaged/replica/head_writer.h"
#include "storaged/replica/outage_recovery.h"
#include "storaged/replica/resync_sender.h"

namespace dfs {

struct Replication {
  Replication(const ReplicaParts& parts, UnitRepair& units, Peers& peers, RepairPace& pace)
      : reservations(parts),
        repair(parts, units),
        pipeline(parts, reservations),
        head(parts, reservations, pipeline, repair),
        receiver(parts, reservations, pipeline),
        recovery(parts, repair),
        resync(parts, peers, pace) {}

  SpaceReservations reservations;
  ReplicaRepair repair;
  WritePipeline pipeline;
  HeadWriter head;
  BlockReceiver receiver;
  OutageRecovery recovery;
  ResyncSender resync;
};

}  // namespace dfs
