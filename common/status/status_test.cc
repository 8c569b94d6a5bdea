// The JSON of the status documents is an interface: the literals here pin its keys, order and types.

#include "common/status/cluster.h"
#include "common/status/mount.h"
#include "common/status/store_daemon.h"
#include "common/text/name_text.h"

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

namespace dfs::status {
namespace {

std::string compact(const std::string& json) {
  return nlohmann::ordered_json::parse(json).dump();
}

std::string indented(const std::string& json) {
  return nlohmann::ordered_json::parse(json).dump(2) + "\n";
}

TEST(StatusJson, ALeadersStatusRoundTrips) {
  auto json = R"({"schema": 1, "version": "1.2",
    "cluster": {"uuid": "01234567-89ab-cdef-0123-456789abcdef", "replicas": 0, "effectiveReplicas": 2, "blockBytes": 4, "names": "delayed",
      "usesClasses": true},
    "ready": true,
    "health": {"state": "warn", "issues": [
      {"code": "C", "critical": true, "what": "w", "effect": "e", "since": "s", "doing": "d", "advice": "a"}], "notices": []},
    "nameservers": [{"id": "a", "member": 18446744073709551615, "leading": true, "role": "standby", "tieBreaker": true,
      "state": "disk trouble", "term": 1, "applied": 2, "durable": 3, "logBytes": 4, "lagEntries": 5, "silentMs": 6, "version": "v",
      "format": 7, "http": "h", "addresses": ["x", "y"]}],
    "group": {"leader": "a", "members": 4, "voters": 3, "quorum": true, "tolerates": 1, "format": 6, "formatMax": 7},
    "stores": [{"id": 1, "name": "s", "uuid": "11234567-89ab-cdef-0123-456789abcdef", "host": "h", "state": "broken", "broken": "b",
      "silentMs": 2, "addresses": [], "http": "p", "totalBytes": 3, "freeBytes": 4, "badBlocks": 5, "viewInstalled": 6, "viewSettled": 7,
      "chains": {"serving": 1, "syncing": 2, "waiting": 3, "offline": 4, "lastServing": 5},
      "zone": "z", "duty": "draining", "maintainedUntil": null, "heldBytes": 8,
      "latency": {"responseMs": 2.0, "diskMs": 0.3, "slow": true},
      "traffic": {"incarnation": 1, "clockMs": 2, "read": {"bytes": 3, "requests": 4, "totalUs": 5},
                  "write": {"bytes": 6, "requests": 7, "totalUs": 8}},
      "moving": {"chains": 1, "bytes": 2, "percent": 0, "secondsLeft": null, "stuckChains": 3, "reason": "r", "text": "t"},
      "scrub": {"periodSec": 1, "began": "b", "blocksRead": 2, "blocks": 3, "hurried": true, "lastEnded": null, "mended": 4},
      "format": 5, "blocksToConvert": 6, "class": "ssd"}],
    "chains": {"total": 6, "full": 1, "degraded": 2, "waiting": 3}, "view": 9, "space": {"bytes": 2, "bytesFree": 1},
    "classes": [{"class": "ssd", "stores": 1, "hosts": 2, "bytes": 3, "bytesFree": 4, "bytesReclaimable": 5, "separate": true, "full": false,
                 "required": true}],
    "policies": {"count": 1, "misplacedBytes": 2, "underReplicatedBytes": 3, "scanned": true, "directories": [
      {"path": "/p", "class": "auto", "replicas": 1, "misplacedBytes": 2, "underReplicatedBytes": 3, "default": false,
       "cold": {"code": "2+3", "afterSec": 1, "coldBytes": 2, "savedBytes": -3, "waitingBytes": 4, "returningBytes": 5, "recentBytes": 6,
                "openBytes": 7, "skippedBytes": 8, "obstacle": "o", "countedAgoMs": 9}}]},
    "stripes": {"count": 1, "degraded": 2, "unavailable": 3, "lostBlocks": 4, "badFragments": 5, "fragmentBytes": 6},
    "sessions": [{"id": 1, "host": "h", "what": "w", "silentMs": 2, "attached": true, "state": "live", "leases": 3, "pins": 4, "locks": 5}],
    "counts": {"inodes": 1, "orphans": 2, "reclaimBlocks": 3, "damagedFiles": 4, "badBlocks": 5, "lostBlocks": 6},
    "past": {"begun": true, "days": 1, "rules": 2, "entries": 3, "bytes": 4},
    "quotas": {"count": 2, "full": 1, "usage": "complete"}, "snapshots": {"count": 1, "heldBytes": 2, "schedules": 3},
    "security": {"mode": "closed", "exposed": false},
    "backup": {"everySec": 1, "newest": null, "time": null, "places": ["p"], "trouble": "t"},
    "recalls": [{"ino": 1, "path": "/p", "holder": 2, "host": "h", "since": "s", "sent": true, "waitsFor": "w", "fencing": "f",
                 "waiters": 3}]})";
  EXPECT_EQ(toJson(parse<Cluster>(json)), indented(json));
}

TEST(StatusJson, TheOtherDocumentsRoundTrip) {
  auto security =
      R"({"schema": 1, "mode": "converting", "authority": null, "keyless": ["k"], "invitations": 2, "machines": [
    {"id": "01234567-89ab-cdef-0123-456789abcdef", "name": "n", "role": "restricted", "revoked": true, "joined": "j", "revokedAt": null,
     "inUse": false, "sessions": 3, "stores": ["s"], "path": "/p", "readOnly": true, "rootSquash": false, "user": "1:2"}]})";
  EXPECT_EQ(toJson(parse<Security>(security)), compact(security));
  auto store =
      R"({"schema": 1, "what": "store", "name": "n", "store": "01234567-89ab-cdef-0123-456789abcdef",
    "cluster": "00000000-0000-0000-0000-000000000000", "node": 1, "incarnation": 2, "registered": true, "mayServe": false, "version": "v",
    "view": 3, "viewSettled": 4, "broken": "b", "trouble": "t", "bytes": 5, "bytesFree": 6, "blocks": 7, "badBlocks": 8, "lostBlocks": 9,
    "scrub": {"periodSec": 1, "began": 2, "blocksRead": 3, "lastEnded": 0},
    "chains": {"serving": 1, "syncing": 2, "waiting": 3, "head": 4, "recovering": 5, "bringingUp": 6},
    "uncommitted": 10, "bytesInMemory": 11})";
  EXPECT_EQ(toJson(parse<StoreDaemon>(store)), compact(store));
  auto mount = R"({"schema": 1, "requests": {"all": 3, "read": 2}, "client": {
    "name": {"session": "1", "attached": false, "leaseValid": true, "view": 2, "calls": 3, "fromMemory": 4, "listedAhead": 8, "ahead": 5,
             "contradicted": 6, "mutationsInFlight": 7, "trouble": "t"},
    "stores": {"calls": 1, "bytesRead": 2, "bytesWritten": 3}, "waitsFor": "w", "files": 4, "dirtyFiles": 5, "handles": 6,
    "recoveries": 8, "recalled": [7]},
    "waiting": [{"request": "read", "thread": 1, "inode": 2, "ms": 3}]})";
  EXPECT_EQ(toJson(parse<Mount>(mount)), compact(mount));
}

TEST(StatusJson, FollowersAndStartingServersOmitTheLeadersSections) {
  auto follower = toJson(Cluster{.health = {.state = HealthState::OK}, .group = Group()});
  EXPECT_EQ(follower, indented(R"({"schema": 1, "version": "", "cluster": {}, "ready": false,
    "health": {"state": "ok", "issues": [], "notices": []}, "nameservers": [],
    "group": {"leader": null, "members": 1, "voters": 1, "quorum": false, "tolerates": null, "format": 0, "formatMax": 0},
    "stores": [], "chains": {}, "counts": {}})"));
  EXPECT_FALSE(parse<Cluster>(follower).fromLeader());
  EXPECT_EQ(startingJson("a"), indented(R"({"schema": 1, "ready": false,
    "health": {"state": "critical", "issues": []}, "nameservers": [{"id": "a", "leading": false}]})"));
}

TEST(StatusJson, ManyStoresTakeALineEach) {
  auto lines = [](size_t stores) {
    auto json = toJson(Cluster{.stores = std::vector<Store>(stores)});
    return std::ranges::count(json, '\n');
  };
  EXPECT_EQ(lines(257), lines(0) + 257 + 1);
  EXPECT_GT(lines(256), lines(257));
}

TEST(StatusJson, StringsKeepEveryByte) {
  for (int byte = 0; byte < 256; ++byte) {
    std::string text{'a', static_cast<char>(byte)};
    auto json = toJson(Security{.keyless = {text}});
    EXPECT_NE(json.find(dumped(nlohmann::json(text))), json.npos) << byte;
    EXPECT_EQ(parse<Security>(json).keyless.at(0), text);
  }
}

TEST(StatusJson, MissingKeysAndWrongTypesLeaveDefaults) {
  auto cluster = parse<Cluster>(R"({"cluster": {"uuid": "x", "replicas": "2"}, "health": 1,
    "sessions": {"a": 1}, "backup": null, "stores": [{"name": 5}]})");
  EXPECT_FALSE(cluster.settings.uuid || cluster.settings.replicas || cluster.backup);
  EXPECT_FALSE(cluster.health.state.isReported());
  EXPECT_TRUE(cluster.sessions.empty());
  EXPECT_TRUE(cluster.stores.at(0).duty == StoreDuty::NORMAL);
  for (auto json : {"", "[]", "{", "null"}) EXPECT_FALSE(tryParse<Cluster>(json)) << json;
  EXPECT_THROW(parse<Cluster>(""), kj::Exception);
}

TEST(StatusJson, ANewerServersAdditionsSurvive) {
  auto json =
      R"({"group":{"new":1},"nameservers":[{"new":2}],"new":3,"stores":[{"id":1},{"id":2,"new":4,"state":"asleep"}]})";
  EXPECT_EQ(parse<Cluster>(json).stores.at(1).state.name(), "asleep");
  EXPECT_EQ(compact(withNotice(json, {})), json);
  auto noted = withNotice(json, Issue{.code = "C"});
  EXPECT_EQ(parse<Cluster>(noted).health.notices.at(0).code, "C");
  EXPECT_EQ(groupExcerpt(noted), R"({"group":{"new":1},"nameservers":[{"new":2}],"schema":1})");
  EXPECT_EQ(storesExcerpt(json, NodeId(2)),
            R"({"schema":1,"stores":[{"id":2,"new":4,"state":"asleep"}]})");
  EXPECT_EQ(machinesExcerpt(R"({"machines":[{"new":1}]})"),
            R"({"machines":[{"new":1}],"schema":1})");
}

}  // namespace
}  // namespace dfs::status
