#pragma once
// A name server's status: the reply to Admin.status, and its page /status.
//
// A member whose key is missing keeps its default.
// Thread: any; values only.

#include "common/base/cold_rule.h"
#include "common/status/security.h"

#include <vector>

namespace dfs::status {

enum class NameDurability { DURABLE, DELAYED };
enum class HealthState { OK, WARN, CRITICAL };
enum class NameServerRole { VOTER, STANDBY };
enum class NameServerState { ONLINE, RESYNCING, DISK_TROUBLE, DIVERGED, UNREACHABLE, UNKNOWN };
enum class StoreState { ONLINE, OFFLINE, BROKEN };
enum class StoreDuty { NORMAL, DRAINING, DRAINED, FILLING, LOST, REPLACED };
enum class SessionState { CLAIMING, LIVE, ENDING };
enum class UsageState { OFF, COUNTING, COMPLETE };

template <> const char* enumName(NameDurability value);
template <> const char* enumName(HealthState value);
template <> const char* enumName(NameServerRole value);
template <> const char* enumName(NameServerState value);
template <> const char* enumName(StoreState value);
template <> const char* enumName(StoreDuty value);
template <> const char* enumName(SessionState value);
template <> const char* enumName(UsageState value);

struct Settings {
  std::optional<Uuid> uuid;          // This is the only setting that a follower reports.
  std::optional<uint32_t> replicas;  // Zero means automatic.
  std::optional<uint32_t> effectiveReplicas;
  std::optional<uint64_t> blockBytes;
  std::optional<OpenEnum<NameDurability>> names;
  std::optional<bool> usesClasses = {};
  // The cluster uses storage classes, by `dfs classes on` or since its creation (J2).
};

struct Issue {
  std::string code;  // see docs/health-codes.md
  bool critical = false;
  std::string what, effect;
  Timestamp since;
  std::string doing, advice;
  std::vector<std::string> stores = {}, confidential = {};  // HealthSentence explains these two.
};

struct Health {
  OpenEnum<HealthState> state;
  std::vector<Issue> issues;
  std::vector<Issue> notices;  // they do not affect the state
};

struct NameServer {
  std::string name;
  uint64_t member = 1;  // The name server's id in the Raft group.
  bool leading = false;
  OpenEnum<NameServerRole> role = NameServerRole::VOTER;
  bool tieBreaker = false;
  OpenEnum<NameServerState> state = NameServerState::ONLINE;
  uint64_t term = 0, applied = 0, durable = 0, logBytes = 0, lagEntries = 0, silentMs = 0;
  std::string version;
  uint32_t format = 0;  // the highest metadata format that it reads
  std::string http;
  std::vector<std::string> addresses;
};

struct Group {
  std::optional<std::string> leader;
  uint64_t members = 1, voters = 1;
  bool quorum = false;
  std::optional<uint32_t> tolerates;
  // How many more failures the group survives. Only the leader knows.

  uint32_t format = 0;     // The format of the metadata.
  uint32_t formatMax = 0;  // The format after `dfs upgrade finalize`.
};

struct StoreChains {
  // The number of chains in which a store has each MemberState.
  uint64_t serving = 0, syncing = 0, waiting = 0, offline = 0, lastServing = 0;
};

struct Latency {
  std::optional<double> responseMs, diskMs;
  bool slow = false;
};

struct TrafficCounters {
  uint64_t bytes = 0, requests = 0, totalUs = 0;
};

struct Traffic {
  // Cumulative within one incarnation, as of a time on the store's own clock.
  uint64_t incarnation = 0, clockMs = 0;
  TrafficCounters read, write;
};

struct Migration {
  uint64_t chains = 0, bytes = 0;  // What is still to be moved.
  std::optional<uint64_t> percent, secondsLeft;
  uint64_t stuckChains = 0;
  std::string reason;  // Why those chains are stuck.
  std::string text;    // the progress, for people
};

struct Scrub {
  uint64_t periodSec = 0;  // Zero means that scrubbing is off.
  Timestamp began;
  uint64_t blocksRead = 0, blocks = 0;
  bool hurried = false;  // started by `dfs scrub start`
  Timestamp lastEnded;
  uint64_t mended = 0;
};

struct Store {
  uint64_t id = 0;
  std::string name;
  Uuid uuid;
  std::string host;
  OpenEnum<StoreState> state;
  std::string broken;  // Why the store is broken.
  uint64_t silentMs = 0;
  std::vector<std::string> addresses;
  std::string http;
  uint64_t totalBytes = 0, freeBytes = 0, badBlocks = 0, viewInstalled = 0, viewSettled = 0;
  StoreChains chains;
  std::string zone;
  OpenEnum<StoreDuty> duty = StoreDuty::NORMAL;
  Timestamp maintainedUntil;
  uint64_t heldBytes = 0;
  Latency latency;
  std::optional<Traffic> traffic;
  std::optional<Migration> moving;
  Scrub scrub;
  uint32_t format = 0;  // The format of the store's disk, or zero if it is not reported.
  uint64_t blocksToConvert = 0;
  std::optional<std::string> storageClass = {};  // "ssd" or "hdd", or absent if it is not known.
};

struct Chains {
  uint64_t total = 0, full = 0, degraded = 0, waiting = 0;
};

struct Space {
  uint64_t bytes = 0, bytesFree = 0;              // for file data
  std::optional<uint64_t> bytesReclaimable = {};  // Used bytes that expiring history would free.
};

struct ClassSpace {
  // The stores of one class. Those of unknown class count as hard disks.
  std::string name;  // "ssd" or "hdd"
  uint64_t stores = 0, hosts = 0;
  uint64_t bytes = 0, bytesFree = 0;  // for file data, at the cluster's replica count
  uint64_t bytesReclaimable = 0;      // Used bytes that expiring history would free.
  bool separate = false;              // The class fills up independently of the other one (J8).
  bool full = false;  // The class is separate, and one of its pools takes no new block.
  bool required = false;
  // A policy requires the class, so its writes fail while the class is full.
};

struct Cold {
  std::string code;  // The rule's code: "off", "hdd" or one like "4+2". Empty in the total.
  uint64_t afterSec = 0;
  ColdProgress progress;

  ColdRule rule() const { return {parseCold(code).value_or(ErasureCode()), afterSec}; }
};

struct Stripes {
  uint64_t count = 0;
  uint64_t degraded = 0, unavailable = 0;  // These are included in `count`.
  uint64_t lostBlocks = 0, badFragments = 0;
  uint64_t fragmentBytes = 0;  // Disk space, including that of history and snapshots.
};

struct Policy {
  std::string path, storageClass;  // "auto", "ssd" or "hdd"
  uint32_t replicas = 0;           // Zero means the cluster's replica count.
  uint64_t misplacedBytes = 0, underReplicatedBytes = 0;
  bool isDefault = false;         // This entry stands for the files under no policy.
  std::optional<Cold> cold = {};  // Absent if the policy has no cold rule and no cold data.
};

struct Policies {
  uint64_t count = 0;
  uint64_t misplacedBytes = 0, underReplicatedBytes = 0;  // Totals over all files (J6).
  bool scanned = false;  // The block scan is complete. Otherwise the totals may be too low.
  std::vector<Policy> directories;  // A selection, with the most misplaced data first.
  std::optional<Cold> cold = {};    // Totals over all live files.
};

struct Session {
  uint64_t id = 0;
  std::string host, what;
  uint64_t silentMs = 0;
  bool attached = false;
  OpenEnum<SessionState> state;
  uint64_t leases = 0, pins = 0, locks = 0;
  std::optional<std::string> version = {};  // The program version, if the mount reports it.
  std::optional<uint32_t> recoveries = {};  // The number of crash recoveries, if there were any.
  std::optional<uint64_t> calls = {};       // The number of calls to this leader.
};

struct Counts {
  uint64_t inodes = 0, orphans = 0, reclaimBlocks = 0;
  uint64_t damagedFiles = 0, badBlocks = 0, lostBlocks = 0;
};

struct History {
  bool begun = false;
  uint64_t days = 0;  // the root's retention
  uint64_t rules = 0, entries = 0, bytes = 0;
};

struct Quotas {
  uint64_t count = 0, full = 0;
  OpenEnum<UsageState> usage = UsageState::OFF;
};

struct Snapshots {
  uint64_t count = 0, heldBytes = 0, schedules = 0;
};

struct Mirror {
  std::string path;
  uint64_t everySec = 0;
  uint64_t lagSec = 0;    // The age of the mirror's data, or of the mirror while it has none.
  bool complete = false;  // The mirror has a complete copy.
  bool behind = false;
};

struct MirroredDirectory {
  std::string path;
  std::string mirror;   // The mirror's id.
  uint64_t ageSec = 0;  // The age of the oldest snapshot that is held for the mirror.
};

struct BackupJob {
  std::string path, name;
  uint64_t overdueSec = 0;
  uint64_t ageSec = 0;     // The time since the last success, or else since the first run.
  bool succeeded = false;  // The job has succeeded at least once.
  bool overdue = false;
};

struct SecuritySummary {
  OpenEnum<SecurityMode> mode = SecurityMode::OPEN;
  bool exposed = false;  // Other machines can reach the cluster without authentication.
};

struct Backup {
  uint64_t everySec = 0;  // Zero means that backups are off.
  std::optional<std::string> newest;
  Timestamp time;
  std::vector<std::string> places;
  std::string trouble;
};

struct Recall {
  uint64_t ino = 0;
  std::string path;
  uint64_t holder = 0;  // The id of the session that holds the lease.
  std::string host, since;
  bool sent = false;
  std::string waitsFor, fencing;
  uint64_t waiters = 0;
  uint32_t waitsForChain = 0;  // The id of the chain that `waitsFor` names.
};

struct Cluster {
  uint32_t schema = kSchema;
  std::string version;
  Settings settings;
  bool ready = false;
  Health health;
  std::vector<NameServer> nameservers;
  std::optional<Group> group;

  // Only the leader reports the rest.
  std::vector<Store> stores;
  std::optional<Chains> chains;
  uint64_t view = 0;
  Space space;
  std::vector<ClassSpace> classes;  // The classes that have stores, SSDs first.
  std::optional<Policies> policies;
  // Absent if no policy exists, and nothing is misplaced or cold.

  std::optional<Stripes> stripes;  // Absent if no stripe exists.
  std::vector<Session> sessions;
  std::optional<Counts> counts;
  std::optional<History> history;
  std::optional<Quotas> quotas;
  std::optional<Snapshots> snapshots;
  std::vector<Mirror> mirrors;
  std::vector<MirroredDirectory> mirrored;
  std::vector<BackupJob> backupJobs;
  std::optional<SecuritySummary> security;
  std::optional<Backup> backup;
  std::vector<Recall> recalls;

  bool fromLeader() const { return chains || !group; }
  // A follower's "ok" is about itself: it knows nothing of the stores.
  bool isHealthKnown() const { return fromLeader() || health.state != HealthState::OK; }
  Uuid uuid() const { return settings.uuid.value_or(Uuid()); }
};

std::string toJson(const Cluster& cluster);
std::string startingJson(const std::string& name);
// Returns the status that a name server reports until it has opened its metadata.

// These serve --json. They work on a server's own text, so that keys which this version does not
// know survive. Keys come out sorted.
// REQUIRES: tryParse() accepts `json`.
std::string withNotice(const std::string& json, const std::optional<Issue>& notice);
std::string groupExcerpt(const std::string& json);
std::string storesExcerpt(const std::string& json, NodeId only);
// If `only` is zero, the excerpt has all stores.

}  // namespace dfs::status
