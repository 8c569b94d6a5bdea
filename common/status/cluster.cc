#include "common/status/cluster.h"

#include "common/status/codec.h"

namespace dfs::status {

constexpr size_t kIndentedStoresMax = 256;  // more get a line each, so that all fit into a frame

// The keys that the functions at the end need too.
constexpr const char* kGroupKey = "group";
constexpr const char* kHealthKey = "health";
constexpr const char* kIdKey = "id";
constexpr const char* kIssuesKey = "issues";
constexpr const char* kLeadingKey = "leading";
constexpr const char* kNameserversKey = "nameservers";
constexpr const char* kNoticesKey = "notices";
constexpr const char* kReadyKey = "ready";
constexpr const char* kStateKey = "state";
constexpr const char* kStoresKey = "stores";

template <> const char* enumName(NameDurability value) {
  switch (value) {
    case NameDurability::DURABLE:
      return "durable";
    case NameDurability::DELAYED:
      return "delayed";
  }
  KJ_UNREACHABLE;
}

template <> const char* enumName(HealthState value) {
  switch (value) {
    case HealthState::OK:
      return "ok";
    case HealthState::WARN:
      return "warn";
    case HealthState::CRITICAL:
      return "critical";
  }
  KJ_UNREACHABLE;
}

template <> const char* enumName(NameServerRole value) {
  switch (value) {
    case NameServerRole::VOTER:
      return "voter";
    case NameServerRole::STANDBY:
      return "standby";
  }
  KJ_UNREACHABLE;
}

template <> const char* enumName(NameServerState value) {
  switch (value) {
    case NameServerState::ONLINE:
      return "online";
    case NameServerState::RESYNCING:
      return "resyncing";
    case NameServerState::DISK_TROUBLE:
      return "disk trouble";
    case NameServerState::DIVERGED:
      return "diverged";
    case NameServerState::UNREACHABLE:
      return "unreachable";
    case NameServerState::UNKNOWN:
      return "unknown";
  }
  KJ_UNREACHABLE;
}

template <> const char* enumName(StoreState value) {
  switch (value) {
    case StoreState::ONLINE:
      return "online";
    case StoreState::OFFLINE:
      return "offline";
    case StoreState::BROKEN:
      return "broken";
  }
  KJ_UNREACHABLE;
}

template <> const char* enumName(StoreDuty value) {
  switch (value) {
    case StoreDuty::NORMAL:
      return "normal";
    case StoreDuty::DRAINING:
      return "draining";
    case StoreDuty::DRAINED:
      return "drained";
    case StoreDuty::FILLING:
      return "filling";
    case StoreDuty::LOST:
      return "lost";
    case StoreDuty::REPLACED:
      return "replaced";
  }
  KJ_UNREACHABLE;
}

template <> const char* enumName(SessionState value) {
  switch (value) {
    case SessionState::CLAIMING:
      return "claiming";
    case SessionState::LIVE:
      return "live";
    case SessionState::ENDING:
      return "ending";
  }
  KJ_UNREACHABLE;
}

template <> const char* enumName(UsageState value) {
  switch (value) {
    case UsageState::OFF:
      return "off";
    case UsageState::COUNTING:
      return "counting";
    case UsageState::COMPLETE:
      return "complete";
  }
  KJ_UNREACHABLE;
}

void fields(auto& io, Is<Settings> auto& s) {
  io.optional("uuid", s.uuid);
  io.optional("replicas", s.replicas);
  io.optional("effectiveReplicas", s.effectiveReplicas);
  io.optional("blockBytes", s.blockBytes);
  io.optional("names", s.names);
  io.optional("usesClasses", s.usesClasses);
}

void fields(auto& io, Is<Issue> auto& s) {
  io("code", s.code);
  io("critical", s.critical);
  io("what", s.what);
  io("effect", s.effect);
  io("since", s.since);
  io("doing", s.doing);
  io("advice", s.advice);
  io.when(!s.stores.empty(), "stores", s.stores);
  io.when(!s.confidential.empty(), "confidential", s.confidential);
}

void fields(auto& io, Is<Health> auto& s) {
  io(kStateKey, s.state);
  io(kIssuesKey, s.issues);
  io(kNoticesKey, s.notices);
}

void fields(auto& io, Is<NameServer> auto& s) {
  io(kIdKey, s.name);
  io("member", s.member);
  io(kLeadingKey, s.leading);
  io("role", s.role);
  io("tieBreaker", s.tieBreaker);
  io("state", s.state);
  io("term", s.term);
  io("applied", s.applied);
  io("durable", s.durable);
  io("logBytes", s.logBytes);
  io("lagEntries", s.lagEntries);
  io("silentMs", s.silentMs);
  io("version", s.version);
  io("format", s.format);
  io("http", s.http);
  io("addresses", s.addresses);
}

void fields(auto& io, Is<Group> auto& s) {
  io("leader", s.leader);
  io("members", s.members);
  io("voters", s.voters);
  io("quorum", s.quorum);
  io("tolerates", s.tolerates);
  io("format", s.format);
  io("formatMax", s.formatMax);
}

void fields(auto& io, Is<StoreChains> auto& s) {
  io("serving", s.serving);
  io("syncing", s.syncing);
  io("waiting", s.waiting);
  io("offline", s.offline);
  io("lastServing", s.lastServing);
}

void fields(auto& io, Is<Latency> auto& s) {
  io("responseMs", s.responseMs);
  io("diskMs", s.diskMs);
  io("slow", s.slow);
}

void fields(auto& io, Is<TrafficCounters> auto& s) {
  io("bytes", s.bytes);
  io("requests", s.requests);
  io("totalUs", s.totalUs);
}

void fields(auto& io, Is<Traffic> auto& s) {
  io("incarnation", s.incarnation);
  io("clockMs", s.clockMs);
  io("read", s.read);
  io("write", s.write);
}

void fields(auto& io, Is<Migration> auto& s) {
  io("chains", s.chains);
  io("bytes", s.bytes);
  io("percent", s.percent);
  io("secondsLeft", s.secondsLeft);
  io("stuckChains", s.stuckChains);
  io("reason", s.reason);
  io("text", s.text);
}

void fields(auto& io, Is<Scrub> auto& s) {
  io("periodSec", s.periodSec);
  io("began", s.began);
  io("blocksRead", s.blocksRead);
  io("blocks", s.blocks);
  io("hurried", s.hurried);
  io("lastEnded", s.lastEnded);
  io("mended", s.mended);
}

void fields(auto& io, Is<Store> auto& s) {
  io(kIdKey, s.id);
  io("name", s.name);
  io("uuid", s.uuid);
  io("host", s.host);
  io("state", s.state);
  io("broken", s.broken);
  io("silentMs", s.silentMs);
  io("addresses", s.addresses);
  io("http", s.http);
  io("totalBytes", s.totalBytes);
  io("freeBytes", s.freeBytes);
  io("badBlocks", s.badBlocks);
  io("viewInstalled", s.viewInstalled);
  io("viewSettled", s.viewSettled);
  io("chains", s.chains);
  io("zone", s.zone);
  io("duty", s.duty);
  io("maintainedUntil", s.maintainedUntil);
  io("heldBytes", s.heldBytes);
  io("latency", s.latency);
  io("traffic", s.traffic);
  io("moving", s.moving);
  io("scrub", s.scrub);
  io("format", s.format);
  io("blocksToConvert", s.blocksToConvert);
  io("class", s.storageClass);
}

void fields(auto& io, Is<Chains> auto& s) {
  io("total", s.total);
  io("full", s.full);
  io("degraded", s.degraded);
  io("waiting", s.waiting);
}

void fields(auto& io, Is<Space> auto& s) {
  io("bytes", s.bytes);
  io("bytesFree", s.bytesFree);
  io.optional("bytesReclaimable", s.bytesReclaimable);
}

void fields(auto& io, Is<ClassSpace> auto& s) {
  io("class", s.name);
  io("stores", s.stores);
  io("hosts", s.hosts);
  io("bytes", s.bytes);
  io("bytesFree", s.bytesFree);
  io("bytesReclaimable", s.bytesReclaimable);
  io("separate", s.separate);
  io("full", s.full);
  io("required", s.required);
}

void fields(auto& io, Is<Cold> auto& s) {
  io.when(!s.code.empty(), "code", s.code);
  io.when(!s.code.empty(), "afterSec", s.afterSec);
  io("coldBytes", s.progress.counts.coldBytes);
  io("savedBytes", s.progress.counts.savedBytes);
  io("waitingBytes", s.progress.counts.waitingBytes);
  io("returningBytes", s.progress.counts.returningBytes);
  io("recentBytes", s.progress.counts.recentBytes);
  io("openBytes", s.progress.counts.openBytes);
  io("skippedBytes", s.progress.counts.skippedBytes);
  io("obstacle", s.progress.obstacle);
  io("countedAgoMs", s.progress.countedAgoMs);
}

void fields(auto& io, Is<Stripes> auto& s) {
  io("count", s.count);
  io("degraded", s.degraded);
  io("unavailable", s.unavailable);
  io("lostBlocks", s.lostBlocks);
  io("badFragments", s.badFragments);
  io("fragmentBytes", s.fragmentBytes);
}

void fields(auto& io, Is<Policy> auto& s) {
  io("path", s.path);
  io("class", s.storageClass);
  io("replicas", s.replicas);
  io("misplacedBytes", s.misplacedBytes);
  io("underReplicatedBytes", s.underReplicatedBytes);
  io("default", s.isDefault);
  io.optional("cold", s.cold);
}

void fields(auto& io, Is<Policies> auto& s) {
  io("count", s.count);
  io("misplacedBytes", s.misplacedBytes);
  io("underReplicatedBytes", s.underReplicatedBytes);
  io("scanned", s.scanned);
  io("directories", s.directories);
  io.optional("cold", s.cold);
}

void fields(auto& io, Is<Session> auto& s) {
  io("id", s.id);
  io("host", s.host);
  io("what", s.what);
  io("silentMs", s.silentMs);
  io("attached", s.attached);
  io("state", s.state);
  io("leases", s.leases);
  io("pins", s.pins);
  io("locks", s.locks);
  io.optional("version", s.version);
  io.optional("recoveries", s.recoveries);
  io.optional("calls", s.calls);
}

void fields(auto& io, Is<Counts> auto& s) {
  io("inodes", s.inodes);
  io("orphans", s.orphans);
  io("reclaimBlocks", s.reclaimBlocks);
  io("damagedFiles", s.damagedFiles);
  io("badBlocks", s.badBlocks);
  io("lostBlocks", s.lostBlocks);
}

void fields(auto& io, Is<History> auto& s) {
  io("begun", s.begun);
  io("days", s.days);
  io("rules", s.rules);
  io("entries", s.entries);
  io("bytes", s.bytes);
}

void fields(auto& io, Is<Quotas> auto& s) {
  io("count", s.count);
  io("full", s.full);
  io("usage", s.usage);
}

void fields(auto& io, Is<Snapshots> auto& s) {
  io("count", s.count);
  io("heldBytes", s.heldBytes);
  io("schedules", s.schedules);
}

void fields(auto& io, Is<Mirror> auto& s) {
  io("path", s.path);
  io("everySec", s.everySec);
  io("lagSec", s.lagSec);
  io("complete", s.complete);
  io("behind", s.behind);
}

void fields(auto& io, Is<MirroredDirectory> auto& s) {
  io("path", s.path);
  io("mirror", s.mirror);
  io("ageSec", s.ageSec);
}

void fields(auto& io, Is<BackupJob> auto& s) {
  io("path", s.path);
  io("name", s.name);
  io("overdueSec", s.overdueSec);
  io("ageSec", s.ageSec);
  io("succeeded", s.succeeded);
  io("overdue", s.overdue);
}

void fields(auto& io, Is<SecuritySummary> auto& s) {
  io("mode", s.mode);
  io("exposed", s.exposed);
}

void fields(auto& io, Is<Backup> auto& s) {
  io("everySec", s.everySec);
  io("newest", s.newest);
  io("time", s.time);
  io("places", s.places);
  io("trouble", s.trouble);
}

void fields(auto& io, Is<Recall> auto& s) {
  io("ino", s.ino);
  io("path", s.path);
  io("holder", s.holder);
  io("host", s.host);
  io("since", s.since);
  io("sent", s.sent);
  io("waitsFor", s.waitsFor);
  io.when(s.waitsForChain != 0, "waitsForChain", s.waitsForChain);
  io("fencing", s.fencing);
  io("waiters", s.waiters);
}

void fields(auto& io, Is<Cluster> auto& s) {
  io(kSchemaKey, s.schema);
  io("version", s.version);
  io("cluster", s.settings);
  io(kReadyKey, s.ready);
  io(kHealthKey, s.health);
  io(kNameserversKey, s.nameservers);
  io.optional(kGroupKey, s.group);
  io.rows(s.stores.size() > kIndentedStoresMax, kStoresKey, s.stores);
  io.orEmpty("chains", s.chains);
  io.when(s.fromLeader(), "view", s.view);
  io.when(s.fromLeader(), "space", s.space);
  io.when(!s.classes.empty(), "classes", s.classes);
  io.optional("policies", s.policies);
  io.optional("stripes", s.stripes);
  io.when(s.fromLeader(), "sessions", s.sessions);
  io.orEmpty("counts", s.counts);
  io.optional("past", s.history);
  io.optional("quotas", s.quotas);
  io.optional("snapshots", s.snapshots);
  io.when(!s.mirrors.empty(), "mirrors", s.mirrors);
  io.when(!s.mirrored.empty(), "mirrored", s.mirrored);
  io.when(!s.backupJobs.empty(), "backupJobs", s.backupJobs);
  io.optional("security", s.security);
  io.optional("backup", s.backup);
  io.when(s.fromLeader(), "recalls", s.recalls);
}

template std::optional<Cluster> tryParse(const std::string& json);

std::string toJson(const Cluster& cluster) {
  return JsonWriter::text(cluster, JsonWriter::Layout::INDENTED) + "\n";
}

std::string startingJson(const std::string& name) {
  using Json = nlohmann::ordered_json;
  Json health = {{kStateKey, enumName(HealthState::CRITICAL)}, {kIssuesKey, Json::array()}};
  Json self = {{kIdKey, name}, {kLeadingKey, false}};
  Json all = {{kSchemaKey, kSchema},
              {kReadyKey, false},
              {kHealthKey, health},
              {kNameserversKey, Json::array({self})}};
  return dumped(std::move(all), 2) + "\n";
}

std::string withNotice(const std::string& json, const std::optional<Issue>& notice) {
  auto all = parsed(json);
  if (notice) {
    auto text = JsonWriter::text(*notice, JsonWriter::Layout::COMPACT);
    all[kHealthKey][kNoticesKey].push_back(parsed(text));
  }
  return dumped(std::move(all), 2);
}

std::string groupExcerpt(const std::string& json) {
  auto all = parsed(json);
  return dumped(nlohmann::json{
      {kSchemaKey, kSchema}, {kGroupKey, all[kGroupKey]}, {kNameserversKey, all[kNameserversKey]}});
}

std::string storesExcerpt(const std::string& json, NodeId only) {
  auto all = parsed(json);
  auto stores = nlohmann::json::array();
  for (auto& store : all[kStoresKey]) {
    if (!only || store[kIdKey] == only.value) stores.push_back(std::move(store));
  }
  return dumped(nlohmann::json{{kSchemaKey, kSchema}, {kStoresKey, stores}});
}

}  // namespace dfs::status
