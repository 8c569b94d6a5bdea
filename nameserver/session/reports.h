#pragma once
// Reports on the sessions for status, health checks and `dfs locks`. It changes nothing.
//
// Thread: the loop's. Owner: Sessions, for one term.

#include "nameserver/session/leases/lease_table.h"
#include "nameserver/session/locks/lock_service.h"

namespace dfs {

struct SessionStatus {
  SessionId id;
  std::string host;
  std::string what;
  uint64_t silentMs;
  bool attached;
  bool claimed;
  bool ending;
  size_t leases;
  size_t pins;
  size_t locks;
  MachineId machine;
  std::string address;
  std::string programVersion = {};
  uint32_t recoveries = 0;
  uint64_t calls = 0;
};

struct LockReport {
  LockTable::Report lock;
  std::string path;  // Empty if the file has no name any more.
  std::string host;
  std::string mount;
};

struct RecallReport {
  LeaseTable::RecallStatus recall;
  std::string path;  // The inode's path. Empty if the inode has no name any more.
  std::string host;  // The holder's host.
  std::string fencing;
  // The storage daemons that have yet to fence the holder's ended session. Empty if the session is
  // not ending.
};

class SessionReports {
 public:
  SessionReports(Clock& clock, Queries& queries, Fences& cluster, SessionTable& sessions,
                 GracePeriod& grace, OrphanPins& pins, LeaseTable& leases, LockService& locks)
      : clock_(clock),
        queries_(queries),
        cluster_(cluster),
        sessions_(sessions),
        grace_(grace),
        pins_(pins),
        leases_(leases),
        locks_(locks) {}
  KJ_DISALLOW_COPY(SessionReports);

  std::vector<SessionStatus> status();
  dfs::status::ClusterLoad load();
  std::vector<RecallReport> recalls();  // Returns a hundred at most.
  std::vector<LockReport> locks(InodeId above, size_t locksMax);
  // The parameters are those of LockTable::list.
  void addHealth(std::vector<HealthSentence>& all);

 private:
  std::string pathOf(InodeId ino);
  void addRecallHealth(std::vector<HealthSentence>& all);
  void addClientHealth(std::vector<HealthSentence>& all);
  void addGraceHealth(std::vector<HealthSentence>& all);
  uint64_t now() { return clock_.bootMs(); }

  Clock& clock_;
  Queries& queries_;
  Fences& cluster_;
  SessionTable& sessions_;
  GracePeriod& grace_;
  OrphanPins& pins_;
  LeaseTable& leases_;
  LockService& locks_;
};

}  // namespace dfs
