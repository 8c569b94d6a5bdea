#pragma once
// Serves a session's RPCs that list, compare and change snapshots (see namespace.capnp). Also runs
// the schedules, and frees what removed snapshots held (F5).
//
// Thread: the loop's. Owner: Sessions, for one term.
// REQUIRES for calls: the session is admitted, and leadership was confirmed (S4).

#include "common/base/clock_watch.h"
#include "common/base/offsite.h"
#include "nameserver/blocks/old_data_meter.h"
#include "nameserver/cluster/cluster_roles.h"
#include "nameserver/meta/snapshots/snapshot_table.h"
#include "nameserver/session/base/tree_requests.h"
#include "nameserver/session/leases/lease_barrier.h"
#include "nameserver/session/leases/watches.h"
#include "nameserver/session/snapshots/held_space.h"
#include "nameserver/session/snapshots/snapshot_pins.h"

namespace dfs {

struct SnapshotSummary {
  uint64_t count, heldBytes, schedules, failingSchedules;
};

class SnapshotService {
 public:
  SnapshotService(Env& env, Queries& queries, Placement& cluster, Stamper& stamper,
                  LeaseBarrier& barrier, TreeRequests& requests, Watches& watches,
                  const OldDataMeter& meter, kj::TaskSet& tasks)
      : env_(env),
        queries_(queries),
        cluster_(cluster),
        stamper_(stamper),
        barrier_(barrier),
        requests_(requests),
        watches_(watches),
        meter_(meter),
        tasks_(tasks),
        pins_(env, queries, stamper, requests) {}
  KJ_DISALLOW_COPY(SnapshotService);

  using Rpc = schema::Session;
  Task<Errno> serve(TreeClient client, Rpc::SnapshotsParams::Reader params,
                    Rpc::SnapshotsResults::Builder results);
  Task<Errno> serve(TreeClient client, Rpc::ChangeSnapshotsParams::Reader params,
                    Rpc::ChangeSnapshotsResults::Builder results);
  Task<Errno> serve(TreeClient client, Rpc::DiffParams::Reader params,
                    Rpc::DiffResults::Builder results);

  // Background work. Each of these returns true if there is more to do.
  kj::Promise<bool> measureSome() { return held_.scanSome(); }
  Task<bool> takeScheduled();
  Task<bool> collectSome();
  Task<bool> expirePins() { return pins_.expire(); }

  SnapshotSummary summary();
  void addHealth(std::vector<HealthSentence>& sentences);

 private:
  struct Failure {
    Errno err;
    uint64_t retryMs;
    uint64_t agedInterval;  // The last interval of the schedule in which ageOut() ran.
  };

  std::optional<std::string> pathOf(const meta::SnapshotRecord& snapshot, const TreeClient& client,
                                    Rpc::SnapshotsParams::Reader params);
  MirrorInfo mirrorOn(InodeId directory);
  // Returns an empty MirrorInfo if the directory is not a mirror.
  bool replacesCostlyBase(schema::SnapshotChange::Reader change);
  Outcome<uint64_t> check(schema::Command::Reader command);  // Calls meta::checkSnapshotChange().
  Task<Outcome<uint64_t>> change(CommandMessage command, bool needsSpace = true);
  // Returns the id of the snapshot that the command creates, if any. Must run to its end, or
  // clients could cache a snapshot that it is removing (F14).
  bool isShortOfSpace(InodeId directory);
  std::vector<meta::SnapshotRecord> takenBy(const meta::ScheduleRecord& schedule);  // newest first
  bool trustsClock(const meta::ScheduleRecord& schedule);
  Task<void> ageOut(meta::ScheduleRecord schedule);
  Task<bool> removeScheduled(meta::ScheduleRecord schedule, uint64_t id);
  bool isDue(const meta::ScheduleRecord& schedule);
  CommandMessage commandOf(const meta::ScheduleRecord& schedule);

  Env& env_;
  Queries& queries_;
  Placement& cluster_;
  Stamper& stamper_;
  LeaseBarrier& barrier_;
  TreeRequests& requests_;
  Watches& watches_;
  const OldDataMeter& meter_;
  kj::TaskSet& tasks_;
  SnapshotPins pins_;
  std::map<std::pair<InodeId, uint32_t>, Failure> failures_;  // by directory and interval
  std::map<std::pair<InodeId, uint32_t>, uint64_t> pausedUntilMs_;
  // When each paused schedule is checked again.
  ClockWatch clockWatch_{env_.clock};
  HeldSpace held_{env_.clock, queries_};
};

}  // namespace dfs
