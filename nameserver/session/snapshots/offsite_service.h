#pragma once
// Serves a session's RPCs about mirrors and backups (see namespace.capnp), and reports the health
// of both.
//
// Thread: the loop's. Owner: Sessions, for one term.
// REQUIRES for calls: the session is admitted, and leadership was confirmed (S4).

#include "common/base/offsite.h"
#include "nameserver/session/base/session_table.h"
#include "nameserver/session/base/tree_requests.h"
#include "nameserver/session/leases/lease_barrier.h"

namespace dfs {

struct OffsiteSummary {
  template <typename Record> using ByPath = std::vector<std::pair<std::string, Record>>;
  ByPath<MirrorInfo> mirrors;
  ByPath<BackupJob> backupJobs;
  Time now;
};

struct MirroredDirectory {
  std::string path;
  uint64_t mirror = 0;
  Time since;  // When the oldest snapshot that is held for this mirror was taken.
};

class OffsiteService {
 public:
  OffsiteService(Queries& queries, Stamper& stamper, SessionTable& sessions, LeaseBarrier& barrier,
                 TreeRequests& requests)
      : queries_(queries),
        stamper_(stamper),
        sessions_(sessions),
        barrier_(barrier),
        requests_(requests) {}
  KJ_DISALLOW_COPY(OffsiteService);

  using Rpc = schema::Session;
  Task<Errno> serve(TreeClient client, Rpc::OffsiteParams::Reader params,
                    Rpc::OffsiteResults::Builder results);
  Task<Errno> serve(TreeClient client, Rpc::ChangeOffsiteParams::Reader params,
                    Rpc::ChangeOffsiteResults::Builder results);
  Task<Errno> serve(TreeClient client, Rpc::SettingsParams::Reader params,
                    Rpc::SettingsResults::Builder results);

  OffsiteSummary summary();
  std::vector<MirroredDirectory> mirrored();
  // Returns the directories that are sources of mirrors elsewhere, with one entry for each mirror.
  void addHealth(std::vector<HealthSentence>& sentences);

 private:
  Task<void> endReceiver(InodeId directory, SessionId successor, bool force);
  std::string pathOf(InodeId directory);

  Queries& queries_;
  Stamper& stamper_;
  SessionTable& sessions_;
  LeaseBarrier& barrier_;
  TreeRequests& requests_;
};

}  // namespace dfs
