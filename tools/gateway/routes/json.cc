#include "tools/gateway/routes/json.h"

#include "common/text/name_text.h"
#include "common/text/time_text.h"
#include "tools/gateway/page/escape.h"
#include "tools/gateway/routes/call.h"

#include <cstring>
#include <nlohmann/json.hpp>

namespace dfs::gateway {
namespace {

using Json = nlohmann::json;

const char* typeOf(schema::Kind kind) {
  if (kind == schema::Kind::FILE) return "file";
  if (kind == schema::Kind::DIRECTORY) return "directory";
  return kind == schema::Kind::SYMLINK ? "symlink" : "other";
}

Json described(const Names& names, const Attr& attr, const std::string& at) {
  auto url = urlOf(names, attr.kind == schema::Kind::DIRECTORY);
  if (!at.empty()) url += "?at=" + (namesSnapshot(at) ? page::escapeUrl(at) : at);
  char mode[8];
  snprintf(mode, sizeof mode, "%04o", attr.mode & 07777);
  return {{"name", names.empty() ? "" : names.back()},
          {"url", url},
          {"type", typeOf(attr.kind)},
          {"size", attr.size},
          {"modified", exactTime(attr.mtime)},
          {"mode", mode},
          {"uid", attr.uid},
          {"gid", attr.gid},
          {"etag", validatorsOf(attr).etag}};
}

Json jsonFill(page::Fill fill) {
  return {{"used", fill.used}, {"limit", fill.limit == 0 ? Json() : Json(fill.limit)}};
}

Json only(const Json& object, std::initializer_list<const char*> keys) {
  auto kept = Json::object();
  for (auto key : keys) {
    if (object.contains(key)) kept[key] = object[key];
  }
  return kept;
}

void hideAddresses(std::string& text) {
  // Words of the form HOST:PORT.
  for (size_t colon = 0; (colon = text.find(':', colon + 1)) != text.npos;) {
    auto end = std::min(text.find_first_not_of("0123456789", colon + 1), text.size());
    auto begin = text.find_last_of(" `(,\"'", colon) + 1;
    auto host = text.substr(begin, colon - begin);
    bool isTime = host.find_first_not_of("0123456789:-T") == host.npos;
    bool endsWord = end == text.size() || strchr(" ,;.`)\"'", text[end]) != nullptr ||
                    text.compare(end, 2, ": ") == 0;
    if (end == colon + 1 || isTime || !endsWord) continue;
    text.replace(begin, end - begin, "ADDRESS");
    colon = begin;
  }
}

void hideConfidential(std::string& text, const Json& parts) {
  for (auto& part : parts) {
    if (!part.is_string() || part.get_ref<const std::string&>().empty()) continue;
    auto& hidden = part.get_ref<const std::string&>();
    if (auto at = text.find(hidden); at != text.npos) text.replace(at, hidden.size(), "...");
  }
}

void hideUnmarked(std::string& text) {
  // This is a second defence, for paths and addresses that the leader has not marked as confidential.
  auto path = std::min(text.find(" /"), text.find(":/"));
  if (path != text.npos) text = text.substr(0, path) + " ...";
  hideAddresses(text);
}

void hidePaths(Json& sentence) {
  // These name clients or backups, which only administrators may see.
  std::string code = sentence.value("code", ""), what = sentence.value("what", "");
  if (code == "RECALL_WAITING") what = "a client has not released a file lease";
  if (code == "SESSION_SILENT") what = "a client is unreachable";
  if (code == "SESSION_ENDING") what = "the session of a client is being ended";
  if (code == "SNAPSHOT_MISSED") what = "a scheduled snapshot failed";
  if (code == "POLICY_NOT_MET") what = "some data is not kept as its policy asks";
  if (code == "MIRROR_BEHIND") what = "a mirror has missed several updates";
  if (code == "MIRROR_PARTIAL") what = "a mirror lacks files that its source cannot read";
  if (code == "BACKUP_OVERDUE") what = "the backup of a directory is overdue";
  sentence["what"] = what;
  auto confidential = sentence.value("confidential", Json::array());
  sentence = only(sentence, {"code", "critical", "what", "effect", "since", "doing", "advice"});
  for (auto& part : sentence) {
    if (!part.is_string()) continue;
    hideConfidential(part.get_ref<std::string&>(), confidential);
    hideUnmarked(part.get_ref<std::string&>());
  }
}

Json publicPolicies(Json all, bool withRules) {
  auto coldOf = [](Json& one) {
    return only(one["cold"],
                {"code", "afterSec", "coldBytes", "savedBytes", "waitingBytes", "returningBytes",
                 "recentBytes", "openBytes", "skippedBytes", "obstacle"});
  };
  auto told = only(all, {"count", "misplacedBytes", "underReplicatedBytes", "scanned"});
  if (!all.contains("cold")) return told;
  told["cold"] = coldOf(all);
  for (auto& one : all["directories"]) {  // without their paths
    if (withRules && one.contains("cold"))
      told["directories"].push_back(Json{{"cold", coldOf(one)}});
  }
  return told;
}

}  // namespace

std::string jsonHead(const Names& names) {
  return R"({"schema":1,"path":)" + dumped(Json(pathOf(names))) + R"(,"entries":[)";
}

std::string jsonEntry(const Names& names, const Attr& attr, const std::string& at) {
  return "\n" + dumped(described(names, attr, at));
}

std::string jsonEntry(const Names& names, const PastEntry& entry) {
  bool stands = entry.ending == schema::Ending::NONE;
  auto json = described(names, entry.attr, stands ? "" : exactTime(entry.at));
  json["since"] = exactTime(entry.since);
  json["at"] = stands ? Json() : Json(exactTime(entry.at));
  json["until"] = stands ? Json() : Json(exactTime(entry.until));
  json["by"] = stands ? Json() : Json(entry.by);
  if (!entry.movedTo.empty()) json["movedTo"] = entry.movedTo;
  return "\n" + dumped(kj::mv(json));
}

std::string jsonSnapshots(const Names& directory, const std::vector<page::Snapshot>& snapshots) {
  std::string entries;
  for (auto& one : snapshots) {
    entries += entries.empty() ? "\n" : ",\n";
    bool isDeleted = !one.deletedFolder.empty();
    auto url = isDeleted
                   ? page::escapeUrlPath(one.deletedFolder) + "/?at=" + page::escapeUrl(one.name)
                   : urlOf(joined(directory, {kSnapName, one.name}), true);
    entries += dumped(Json{{"name", one.name},
                           {"snapshotId", one.id},
                           {"url", one.shadowed ? Json() : Json(url)},
                           {"directoryRemoved", isDeleted},
                           {"created", isoTime(one.created)},
                           {"inherited", one.inherited},
                           {"held", one.onHold},
                           {"pinned", one.inUse},
                           {"bytes", one.inherited ? Json() : Json(one.bytes)},
                           {"heldBytes", one.inherited ? Json() : Json(one.heldBytes)}});
  }
  return jsonHead(directory) + entries + kJsonFoot;
}

std::string jsonQuotas(const Names& directory, const std::vector<page::Quota>& quotas, bool more) {
  std::string entries;
  for (auto& [path, usage] : quotas) {
    entries += entries.empty() ? "\n" : ",\n";
    entries += dumped(
        Json{{"path", path}, {"bytes", jsonFill(usage.bytes)}, {"inodes", jsonFill(usage.inodes)}});
  }
  return jsonHead(directory) + entries + (more ? kJsonFootOfPart : kJsonFoot);
}

std::string jsonSettings(const Names& directory, const page::FolderSettings& settings) {
  auto schedules = Json::array();
  for (auto& one : settings.schedules)
    schedules.push_back({{"everySec", one.everySec}, {"keep", one.keep}, {"paused", one.paused}});
  Json json{{"schema", 1},
            {"path", pathOf(directory)},
            {"bytes", jsonFill(settings.usage.bytes)},
            {"inodes", jsonFill(settings.usage.inodes)},
            {"schedules", schedules}};
  json["each"] = {{"bytes", settings.eachBytes == 0 ? Json() : Json(settings.eachBytes)},
                  {"inodes", settings.eachInodes == 0 ? Json() : Json(settings.eachInodes)}};
  return dumped(kj::mv(json)) + "\n";
}

std::string jsonTokens(const std::vector<page::TokenRow>& tokens) {
  auto all = Json::array();
  for (auto& one : tokens) {
    all.push_back({{"id", one.id},
                   {"label", one.label},
                   {"path", one.path},
                   {"readOnly", !one.write},
                   {"history", one.history},
                   {"admin", one.admin},
                   {"created", isoTime(one.created)},
                   {"expires", one.expires == 0 ? Json() : Json(isoTime(one.expires))},
                   {"current", one.current}});
  }
  return dumped(Json{{"schema", 1}, {"tokens", all}}) + "\n";
}

std::string jsonCreatedToken(const std::string& id, const std::string& secret) {
  return dumped(Json{{"schema", 1}, {"id", id}, {"token", secret}}) + "\n";
}

std::string jsonLimits(const LimitListing& listing, const UserNamer& nameOfUser) {
  return dumped(Json(limitsJson(listing, nameOfUser))) + "\n";
}

std::string jsonTraffic(const std::vector<page::TrafficSample>& samples) {
  auto flow = [](const page::Flow& of) {
    auto ms = of.latencyMs();
    return Json{{"bytesPerSec", of.bytesPerSec}, {"latencyMs", ms ? Json(*ms) : Json()}};
  };
  auto all = Json::array();
  for (auto& one : samples)
    all.push_back({{"ageSec", one.ageSec}, {"read", flow(one.read)}, {"write", flow(one.write)}});
  return dumped(Json{{"schema", 1}, {"samples", all}}) + "\n";
}

std::string jsonError(unsigned status, const std::string& sentence) {
  return dumped(Json{{"status", status}, {"error", sentence}}) + "\n";
}

std::string publicStatus(const std::string& adminStatus, bool withClients) {
  auto status =
      only(parsed(adminStatus),
           {"schema", "version", "cluster",    "ready",    "health",   "nameservers", "group",
            "stores", "chains",  "space",      "sessions", "counts",   "backup",      "snapshots",
            "quotas", "mirrors", "backupJobs", "classes",  "policies", "stripes"});
  for (auto& sentence : status["health"]["issues"]) hidePaths(sentence);
  for (auto& sentence : status["health"]["notices"]) hidePaths(sentence);
  for (auto& server : status["nameservers"]) {
    server =
        only(server, {"id", "leading", "role", "tieBreaker", "state", "lagEntries", "silentMs"});
  }
  for (auto& store : status["stores"]) {
    store = only(store, {"id", "name", "host", "zone", "state", "duty", "silentMs", "totalBytes",
                         "freeBytes", "heldBytes", "badBlocks", "chains", "maintainedUntil",
                         "moving", "scrub", "class"});
  }
  if (!withClients) status["sessions"] = Json::array();
  for (auto& session : status["sessions"])
    session = only(session, {"host", "state", "attached", "silentMs", "leases", "locks"});
  status["cluster"] = only(status["cluster"],
                           {"replicas", "effectiveReplicas", "blockBytes", "names", "usesClasses"});
  if (status.contains("classes")) {
    for (auto& one : status["classes"]) {
      one = only(one, {"class", "stores", "hosts", "bytes", "bytesFree", "bytesReclaimable",
                       "separate", "full", "required"});
    }
  }
  if (status.contains("policies"))
    status["policies"] = publicPolicies(status["policies"], withClients);
  if (status.contains("stripes")) {
    status["stripes"] = only(status["stripes"], {"count", "degraded", "unavailable", "lostBlocks",
                                                 "badFragments", "fragmentBytes"});
  }
  status["snapshots"] = only(status["snapshots"], {"count", "heldBytes", "schedules"});
  status["quotas"] = only(status["quotas"], {"count", "full", "usage"});
  status["backup"] = only(status["backup"], {"everySec", "time"});
  for (auto list : {"mirrors", "backupJobs"}) {
    if (!status.contains(list)) continue;
    for (auto& one : status[list]) {
      one = only(one, {"everySec", "lagSec", "complete", "behind", "overdueSec", "ageSec",
                       "succeeded", "overdue"});
    }
  }
  return dumped(kj::mv(status), 2) + "\n";
}

}  // namespace dfs::gateway
