#pragma once
// The regular backup of the names (H7): to three stores that lie far apart, and to a directory that the administrator names.
//
// When one is due it learns from what lies in these places, so nothing is kept over a restart, and a backup that went with its stores is
// made again. So is one that a scrub finds damaged; the directory is verified whenever a store ends a scrub.
//
// Thread: the loop's. Owner: Server, while it leads. Invariants: one is written at a time; a place that fails keeps it from no other.

#include "common/storage/backup_shelf.h"
#include "nameserver/backup/dump.h"
#include "nameserver/cluster/cluster_roles.h"

#include <functional>

namespace dfs {

struct BackupOptions {
  uint64_t everySec = 3'600;   // 0: only when a person asks, or for the BackupWaiter
  uint32_t kept = 3;           // in each place
  std::string directory = {};  // for people; empty: there is none
  std::function<kj::Promise<kj::Own<Disk>>()> openDirectory = {};
  // For each use: its disk may be mounted later. Throws a sentence.
};

struct BackupStatus {
  std::optional<BackupName> newest;
  std::vector<std::string> places;  // that have it
  std::string trouble;              // of the last try
  uint64_t bytes = 0, tookMs = 0;   // of the last one that this server wrote
  uint64_t workMs = 0, writeMs = 0;  // of that: in this server's loop; at the slowest place
};

struct BackupWaiter {
  // It holds space until the next backup (J7), and gets one within an hour, whatever the interval.
  std::function<bool()> isWaiting;
  std::function<void(uint64_t index)> backedUp;  // one is stored that has the log up to there
};

class Backups {
 public:
  Backups(Env& env, ScannedKv& kv, StoreAccess& cluster, Fences& fences,
          RollbackDetector& rollbacks, BackupOptions options, BackupWaiter waiter);
  KJ_DISALLOW_COPY(Backups);

  Task<bool> backUp();  // false: it lies nowhere
  Task<ChainEpochs> markBeginning();
  // Of a backup: later writes carry these epochs or higher ones (H7). Empty if that takes too long.
  // A chain that resyncs keeps its epoch, so some earlier writes carry it too.
  const BackupOptions& options() const { return options_; }
  const BackupStatus& status() const { return status_; }
  void addHealth(std::vector<HealthSentence>& all) const;  // BACKUP_FAILED, _DAMAGED, _COSTLY

  class Place;

 private:
  using Places = std::vector<kj::Own<Place>>;

  Task<void> run();
  Task<bool> look(bool verify);                        // true: a place has newly reported damage
  bool scrubEnded();                                   // on some store, since the last call
  Places placesOn(const std::vector<NodeId>& stores);  // and the directory
  std::vector<NodeId> storesInService();
  std::vector<NodeId> chooseStores();
  void addCostHealth(std::vector<HealthSentence>& all) const;
  Task<void> send(BackupName name, Bytes piece, Places& places, BackupStatus& made);
  Task<void> write(BackupName name, Places& places,
                   BackupStatus& made);  // leaves the places that have it

  Env& env_;
  ScannedKv& kv_;
  Queries queries_;
  StoreAccess& cluster_;
  Fences& fences_;
  RollbackDetector& rollbacks_;
  const BackupOptions options_;
  const BackupWaiter waiter_;
  BackupStatus status_;
  std::set<std::string> damaged_;  // places
  std::map<NodeId, int64_t> scrubEndedSec_;
  uint64_t retryMs_ = 0;  // bootMs: not before, after one that lies nowhere
  FifoLock turn_;
  kj::Promise<void> running_;
};

}  // namespace dfs
