#pragma once
// Makes the regular metadata backups (H7), to three stores that lie far apart, and to a directory
// that the administrator names.
//
// It finds out when a backup is due from the backups in these places. So it keeps no state across a
// restart, and a backup that was lost with its stores is made again. So is one that a scrub finds
// damaged. The directory is verified whenever a store ends a scrub.
//
// Thread: the loop's. Owner: Server, while it leads.
// Invariants: one backup is written at a time; a failure in one place does not keep the backup from
// the others.

#include "common/storage/backup_shelf.h"
#include "nameserver/backup/dump.h"
#include "nameserver/cluster/cluster_roles.h"

#include <functional>

namespace dfs {

struct BackupOptions {
  uint64_t everySec = 3'600;   // With 0, backups are made only on request, or for the BackupWaiter.
  uint32_t kept = 3;           // The number of backups kept in each place.
  std::string directory = {};  // The path, for messages. Empty if there is no directory.
  std::function<kj::Promise<kj::Own<Disk>>()> openDirectory = {};
  // Called for each use, since the directory's disk may be mounted later. Throws an error message.
};

struct BackupStatus {
  std::optional<BackupName> newest;
  std::vector<std::string> places;  // The places that have the newest backup.
  std::string trouble;              // The error message of the last attempt.
  uint64_t bytes = 0, tookMs = 0;   // Of the last backup that this server wrote.
  uint64_t workMs = 0, writeMs = 0;
  // The time that this backup took in this server's loop, and at the slowest place.
};

struct BackupWaiter {
  // A party that holds space until the next backup (J7). It gets a backup within an hour, whatever
  // the interval.
  std::function<bool()> isWaiting;
  std::function<void(uint64_t index)> backedUp;
  // Called when a backup is stored that covers the log up to `index`.
};

class Backups {
 public:
  Backups(Env& env, ScannedKv& kv, StoreAccess& cluster, Fences& fences,
          RollbackDetector& rollbacks, BackupOptions options, BackupWaiter waiter);
  KJ_DISALLOW_COPY(Backups);

  Task<bool> backUp();  // Returns false if no place has stored the backup.
  Task<ChainEpochs> markBeginning();
  // Advances the chains' epochs at the start of a backup, and returns them. Later writes carry
  // these epochs or higher ones (H7). The result is empty if that takes too long. A chain that
  // resyncs keeps its epoch, so some earlier writes carry it too.
  const BackupOptions& options() const { return options_; }
  const BackupStatus& status() const { return status_; }
  void addHealth(std::vector<HealthSentence>& all) const;
  // Adds BACKUP_FAILED, BACKUP_DAMAGED and BACKUP_COSTLY.

  class Place;

 private:
  using Places = std::vector<kj::Own<Place>>;

  Task<void> run();
  Task<bool> look(bool verify);
  // Lists the backups in all places. Returns true if a place has newly reported damage.
  bool scrubEnded();  // Returns true if any store has ended a scrub since the last call.
  Places placesOn(const std::vector<NodeId>& stores);  // Includes the directory.
  std::vector<NodeId> storesInService();
  std::vector<NodeId> chooseStores();
  void addCostHealth(std::vector<HealthSentence>& all) const;
  Task<void> send(BackupName name, Bytes piece, Places& places, BackupStatus& made);
  Task<void> write(BackupName name, Places& places, BackupStatus& made);
  // Leaves in `places` only those that have stored the backup.

  Env& env_;
  ScannedKv& kv_;
  Queries queries_;
  StoreAccess& cluster_;
  Fences& fences_;
  RollbackDetector& rollbacks_;
  const BackupOptions options_;
  const BackupWaiter waiter_;
  BackupStatus status_;
  std::set<std::string> damaged_;  // The places that report a damaged backup.
  std::map<NodeId, int64_t> scrubEndedSec_;

  uint64_t retryMs_ = 0;
  // After a backup has failed everywhere, the bootMs before which it is not retried.

  FifoLock turn_;
  kj::Promise<void> running_;
};

}  // namespace dfs
