// The page of the cluster's state. A member that the name server leaves out counts as empty.

#include "common/status/cluster.h"
#include "common/text/cold_text.h"
#include "common/text/size_text.h"
#include "common/text/time_text.h"
#include "tools/gateway/page/html.h"
#include "tools/gateway/page/traffic.h"
#include "tools/status/cluster_text.h"
#include "tools/status/group_text.h"

#include <algorithm>

namespace dfs::page {
namespace {

Html withCommands(const std::string& sentence) {
  // They stand between backticks.
  Html out;
  bool command = false;
  for (size_t at = 0; at < sentence.size(); command = !command) {
    auto end = std::min(sentence.find('`', at), sentence.size());
    auto piece = sentence.substr(at, end - at);
    out += command ? html("<code>{}</code>", piece) : Html(piece);
    at = end + 1;
  }
  return out;
}

Html issueCard(const status::Issue& issue, const char* level, const char* label) {
  Html details;
  for (auto& [told, term] : {std::pair{issue.effect, "Effect"},
                             {issue.doing, "In progress"},
                             {issue.advice, "You can"}}) {
    if (!told.empty()) details += html("<dt>{}</dt><dd>{}</dd>", term, withCommands(told));
  }
  return html(R"(<article class="card issue"><h2><span class="badge {}">{}</span> {}</h2>)"
              "<dl>{}<dt>Since</dt><dd>{}</dd></dl></article>",
              level, label, withCommands(issue.what), details, moment(issue.since.value_or("")));
}

Html healthPart(const status::Health& health) {
  auto& state = health.state;
  auto headline = state == status::HealthState::OK     ? "The cluster is healthy"
                  : state == status::HealthState::WARN ? "The cluster works, but needs attention"
                                                       : "Some data or service is not available";
  auto out = html(R"(<h1 id="health" class="banner {}">{}</h1>)", state.name(), headline);
  for (auto& issue : health.issues) {
    out += issue.critical ? issueCard(issue, "critical", "Critical")
                          : issueCard(issue, "warn", "Warning");
  }
  for (auto& notice : health.notices) out += issueCard(notice, "", "Note");
  return out;
}

Html spaceBar(uint64_t all, uint64_t free) {
  return fillBar({all - std::min(all, free), all});
}

Html tile(const char* title, const std::string& figure, const Html& below) {
  return html(
      R"(<section class="card"><h2>{}</h2><strong>{}</strong><p class="quiet">{}</p></section>)",
      title, figure, below);
}

Html groupTile(const status::Cluster& all) {
  auto& group = all.group;
  if (!group) return {};
  auto& members = all.nameservers;
  size_t online = 0;
  for (auto& member : members) online += member.state == status::NameServerState::ONLINE;
  return tile("Name servers online",
              std::to_string(online) + " of " + std::to_string(members.size()),
              group->leader ? toleranceText(group->tolerates.value_or(0)) : "no leader");
}

Html snapshotsTile(const status::Snapshots& snapshots) {
  return tile("Snapshots", std::to_string(snapshots.count),
              "holding up to " + sizeText(snapshots.heldBytes) + ", " +
                  counted(snapshots.schedules, "schedule", "schedules"));
}

Html mirrorsTile(const std::vector<status::Mirror>& mirrors) {
  if (mirrors.empty()) return {};
  auto lagSec = std::ranges::max(mirrors, {}, &status::Mirror::lagSec).lagSec;
  bool complete = std::ranges::all_of(mirrors, &status::Mirror::complete);
  return tile("Mirror lag", complete ? durationText(lagSec) : "No copy yet",
              mirrors.size() == 1 ? "of 1 mirror" : "worst of " + std::to_string(mirrors.size()));
}

Html backupJobsTile(const std::vector<status::BackupJob>& jobs) {
  if (jobs.empty()) return {};
  auto ageSec = std::ranges::max(jobs, {}, &status::BackupJob::ageSec).ageSec;
  bool succeeded = std::ranges::all_of(jobs, &status::BackupJob::succeeded);
  return tile("Data backup", succeeded ? durationText(ageSec) + " ago" : "None yet",
              jobs.size() == 1 ? "of 1 job" : "oldest of " + std::to_string(jobs.size()));
}

Html quotasTile(const status::Quotas& quotas) {
  auto& usage = quotas.usage;
  auto note = usage == status::UsageState::COUNTING ? "still counting"
                                                    : std::to_string(quotas.full) + " nearly full";
  return tile("Quotas", std::to_string(quotas.count), html(R"(<a href="/?quotas">{}</a>)", note));
}

Html classTiles(const std::vector<status::ClassSpace>& classes) {
  Html out;
  if (classes.size() < 2) return out;
  for (auto& one : classes) {
    out += tile(one.name == "ssd" ? "Free on SSDs" : "Free on hard disks",
                one.full ? "Full" : sizeText(one.bytesFree),
                html("of {}{}", sizeText(one.bytes), spaceBar(one.bytes, one.bytesFree)));
  }
  return out;
}

Html tiles(const status::Cluster& all) {
  auto& space = all.space;
  auto& stores = all.stores;
  size_t online = 0;
  for (auto& store : stores) online += store.state == status::StoreState::ONLINE;
  auto replicas = all.settings.replicas.value_or(0);
  if (replicas == 0) replicas = all.settings.effectiveReplicas.value_or(0);  // auto
  auto out = tile("Free space", sizeText(space.bytesFree),
                  html("of {}{}", sizeText(space.bytes), spaceBar(space.bytes, space.bytesFree)));
  out += classTiles(all.classes);
  out += groupTile(all);
  out += tile("Stores online", std::to_string(online) + " of " + std::to_string(stores.size()),
              "for " + counted(replicas, "replica", "replicas") + " of each block");
  out += tile("Files and folders", std::to_string(all.counts ? all.counts->inodes : 0),
              "including trash and versions");
  if (all.quotas) out += quotasTile(*all.quotas);
  if (all.snapshots) out += snapshotsTile(*all.snapshots);
  if (auto& policies = all.policies)
    out += tile("Storage policies", std::to_string(policies->count), placementText(*policies));
  out += mirrorsTile(all.mirrors);
  out += backupJobsTile(all.backupJobs);
  auto saved = all.backup ? all.backup->time : std::nullopt;
  out += tile("Metadata backup", saved ? "Made" : "None yet", moment(saved.value_or("")));
  return html(R"(<div class="tiles">{}</div>)", out);
}

Html repairsOf(const status::Store& store) {
  Html out;
  auto& name = store.name;
  if (auto& moving = store.moving) {
    out += html(
        R"(<li>{} is {}: {}<progress aria-label="Moved" max="100" value="{}"></progress></li>)",
        name, store.duty.name(), withCommands(moving->text),
        std::to_string(moving->percent.value_or(0)));
  }
  if (auto chains = store.chains.syncing) {
    out += html("<li>{} is resyncing {}.</li>", name, counted(chains, "chain", "chains"));
  }
  if (auto bad = store.badBlocks) {
    out +=
        html("<li>{} has {} to replace.</li>", name, counted(bad, "bad replica", "bad replicas"));
  }
  if (auto& scrub = store.scrub; scrub.hurried) {
    out += html("<li>{} is scrubbing its blocks: {} of {}.</li>", name,
                std::to_string(scrub.blocksRead), std::to_string(scrub.blocks));
  }
  return out;
}

Html repairsPart(const status::Cluster& all) {
  Html items;
  auto chains = all.chains.value_or(status::Chains());
  for (auto [count, words] : {std::pair{chains.degraded, "with too few replicas"},
                              {chains.waiting, "waiting for a store"}}) {
    if (count == 0) continue;
    items += html("<li>Chains of blocks {}: {} of {}.</li>", words, std::to_string(count),
                  std::to_string(chains.total));
  }
  if (auto& stripes = all.stripes; stripes && stripes->degraded + stripes->unavailable != 0) {
    items += html("<li>Stripes of cold data that lack fragments: {} of {}.</li>",
                  std::to_string(stripes->degraded + stripes->unavailable),
                  std::to_string(stripes->count));
  }
  for (auto& store : all.stores) items += repairsOf(store);
  if (items.empty()) items = html("<li>Nothing is being repaired or moved.</li>");
  return html(R"(<h2>Repairs</h2><ul id="repairs" class="card">{}</ul>)", items);
}

Html table(const char* title, const Row& heads, const std::vector<Row>& rows) {
  return html("<h2>{}</h2>{}", title, factsTable(title, heads, rows));
}

Html badge(const char* level, const std::string& word) {
  return html(R"(<span class="badge {}">{}</span> )", level, word);
}

Html nameServersPart(const std::vector<status::NameServer>& members) {
  std::vector<Row> rows;
  for (auto& member : members) {
    auto& state = member.state;
    auto level = state == status::NameServerState::ONLINE      ? "ok"
                 : state == status::NameServerState::RESYNCING ? ""
                                                               : "critical";
    rows.push_back(
        {member.name, badge(level, state.name()), memberRole(member), memberLag(member)});
  }
  if (rows.size() < 2) return {};
  return table("Name servers", {"Name server", "State", "Role", "Lag"}, rows);
}

Html storesPart(const std::vector<status::Store>& stores, bool withClasses) {
  std::vector<Row> rows;
  for (auto& store : stores) {
    auto& state = store.state;
    auto& zone = store.zone;
    auto badges = badge(state == status::StoreState::ONLINE ? "ok" : "critical", state.name());
    if (withClasses && store.storageClass) badges += badge("", *store.storageClass);
    if (store.duty != status::StoreDuty::NORMAL) badges += badge("", store.duty.name());
    if (store.maintainedUntil) badges += badge("", "in maintenance");
    auto all = store.totalBytes, free = store.freeBytes;
    rows.push_back({store.name, badges, store.host + (zone.empty() ? "" : " in " + zone),
                    sizeText(store.heldBytes),
                    html("{} free of {}{}", sizeText(free), sizeText(all), spaceBar(all, free))});
  }
  std::sort(rows.begin(), rows.end(),
            [](auto& a, auto& b) { return a[0].markup() < b[0].markup(); });
  return table("Stores", {"Store", "State", "Host", "Holds", "Space"}, rows);
}

Html coldPart(const std::optional<status::Policies>& policies) {
  if (!policies || !policies->cold) return {};
  std::vector<Row> rows;
  auto add = [&rows](const std::string& name, const ColdProgress& progress) {
    rows.push_back({name, coldCountsText(progress.counts), progress.obstacle});
  };
  for (auto& one : policies->directories) {
    if (one.cold) add(coldRuleText(one.cold->rule()), one.cold->progress);
  }
  if (rows.size() != 1) add("All", policies->cold->progress);
  return table("Cold data", {"Policy", "Data", "Held up by"}, rows);
}

Html clientsPart(const std::vector<status::Session>& sessions) {
  std::vector<Row> rows;
  for (auto& client : sessions) {
    auto& state = client.state;
    auto silence = "no reply for " + durationText(client.silentMs / 1000);
    rows.push_back({client.host + " " + client.what,
                    client.attached
                        ? badge(state == status::SessionState::LIVE ? "ok" : "", state.name())
                        : badge("warn", silence),
                    std::to_string(client.leases), std::to_string(client.locks)});
  }
  if (rows.empty()) return {};  // this reader is not told of them
  return table("Clients", {"Client", "State", "Leases", "Locks"}, rows);
}

}  // namespace

std::string status(const Context& context, const std::string& json,
                   const std::vector<TrafficSample>& traffic) {
  auto all = status::tryParse<status::Cluster>(json).value_or(status::Cluster());
  if (!all.health.state.isReported()) {
    return error(context, 502, "The name server's status cannot be read. Try `dfs status`.");
  }
  if (!all.isHealthKnown()) {
    return error(context, 502,
                 std::string("The health is unknown: ") + kOnlyAFollowerAnswers + ".");
  }
  return html(R"({}<div id="view" data-live>{}{}{}{}{}{}{}{}<p class="quiet">DFS {}</p></div>{})",
              pageBegin(context, "Status", Section::STATUS), healthPart(all.health), tiles(all),
              trafficGraphs(traffic), repairsPart(all), coldPart(all.policies),
              nameServersPart(all.nameservers), storesPart(all.stores, all.classes.size() > 1),
              clientsPart(all.sessions), all.version, pageEnd())
      .markup();
}

}  // namespace dfs::page
