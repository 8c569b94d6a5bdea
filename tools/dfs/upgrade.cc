// dfs upgrade: which versions run, and the last step of a rolling upgrade.

#include "common/cluster/versions.h"
#include "common/text/name_text.h"
#include "common/text/table_text.h"
#include "tools/dfs/group.h"
#include "tools/dfs/group_status.h"
#include "tools/dfs/older_daemons.h"

#include <nlohmann/json.hpp>

#include <cstring>
#include <iostream>

namespace dfs {
namespace {

std::vector<status::Session> olderMounts(const status::Cluster& status, const std::string& newest) {
  std::vector<status::Session> older;
  for (auto& session : status.sessions) {
    // A mount describes itself by its path, or the end of a long one.
    bool isMount = session.what.starts_with("/") || session.what.starts_with("...");
    if (isMount && session.attached &&
        strverscmp(session.version.value_or("").c_str(), newest.c_str()) < 0)
      older.push_back(session);
  }
  return older;
}

nlohmann::json mountsAsJson(const std::vector<status::Session>& mounts) {
  auto all = nlohmann::json::array();
  for (auto& mount : mounts) {
    all.push_back({{"host", mount.host}, {"path", mount.what}, {"version", nullptr}});
    if (mount.version) all.back()["version"] = *mount.version;
  }
  return all;
}

void printOlderMounts(const std::vector<status::Session>& mounts) {
  if (mounts.empty()) return;
  std::vector<Cells> rows{{"OLDER MOUNT", "HOST", "VERSION"}};
  for (auto& mount : mounts)
    rows.push_back({mount.what, mount.host, mount.version.value_or("unknown")});
  std::cout << "\n"
            << tableText(kj::mv(rows))
            << "install the new version on these hosts, and run `dfs remount --all` there\n";
}

void printStoreFormats(const std::vector<status::Store>& stores) {
  std::vector<Cells> rows{{"STORE", "DISK FORMAT", "BLOCKS TO CONVERT"}};
  for (const auto& store : stores) {
    if (store.format != 0)
      rows.push_back(
          {store.name, std::to_string(store.format), std::to_string(store.blocksToConvert)});
  }
  if (rows.size() > 1) std::cout << "\n" << tableText(kj::mv(rows));
}

std::vector<std::string> unconvertedStores(const status::Cluster& status) {
  std::vector<std::string> names;
  for (const auto& store : status.stores) {
    if (store.blocksToConvert != 0 || (store.format != 0 && store.format < kStoreFormat))
      names.push_back(store.name);
  }
  return names;
}

int showUpgrade(const Where& where, bool json) {
  ClusterClient cluster(where, kGlanceMs);
  auto status = cluster.status();
  requireLeader(status);
  auto daemons = daemonVersions(cluster, status);
  auto newest = newestVersion(daemons);
  auto mounts = olderMounts(status, newest);
  const auto& group = status.group.value();
  uint32_t format = group.format, formatMax = group.formatMax;
  auto listed = nlohmann::json::array();
  std::vector<Cells> rows{{"DAEMON", "VERSION", "READS FORMAT"}};
  size_t older = 0, silent = 0;
  for (auto& d : daemons) {
    auto known = [](bool is, nlohmann::json value) { return is ? kj::mv(value) : nullptr; };
    listed.push_back({{"kind", d.kind},
                      {"name", d.name},
                      {"version", known(!d.version.empty(), d.version)},
                      {"format", known(d.format != 0, d.format)}});
    rows.push_back({d.title, d.version.empty() ? "no answer" : d.version,
                    d.format == 0 ? "" : std::to_string(d.format)});
    silent += d.version.empty() ? 1 : 0;
    older += !d.version.empty() && d.version != newest ? 1 : 0;
  }
  auto unconverted = unconvertedStores(status);
  if (json) {
    nlohmann::json all{
        {"schema", 1},      {"format", format},  {"formatMax", formatMax},
        {"newest", newest}, {"daemons", listed}, {"olderMounts", mountsAsJson(mounts)}};
    all["unconvertedStores"] = unconverted;
    std::cout << dumped(all) << "\n";
    return kExitOk;
  }
  std::cout << tableText(kj::mv(rows)) << "metadata format " << format << "\n";
  if (older > 0) {
    std::cout << older << " older than " << shown(newest)
              << ": restart one at a time, name servers first, each when `dfs health` says ok\n";
  }
  if (silent > 0) std::cout << silent << " did not answer; `dfs status` says more\n";
  if (formatMax > format) {
    std::cout << "`dfs upgrade finalize` raises the format to " << formatMax
              << "; older name servers cannot run after that\n";
  } else if (older + silent + unconverted.size() == 0) {
    std::cout << "the cluster is up to date\n";
  }
  if (!unconverted.empty()) {
    std::cout << "not converted yet: " << shown(kj::strArray(unconverted, ", ").cStr())
              << ". A store needs free space for that; its log says why it stands still\n";
  }
  printStoreFormats(status.stores);
  printOlderMounts(mounts);
  return kExitOk;
}

int finalizeUpgrade(const Where& where, bool yes) {
  ClusterClient cluster(where);
  requireLeader(cluster.status());
  auto answer = askLeader(cluster, [yes](schema::Group::Client group) {
    auto request = group.finalizeRequest();
    request.setPlanOnly(!yes);
    return sendToGroup(kj::mv(request));
  });
  return reportGroupAnswer(answer, !yes);
}

}  // namespace

void addUpgrade(Tool& tool) {
  auto upgrade = tool.addFamily("upgrade", "Monitor and finalize a rolling upgrade");
  upgrade->footer(
      "Install the new version and restart one daemon at a time. Then:\n"
      "  dfs upgrade status; dfs upgrade finalize --yes");
  auto add = [&](const char* name, const char* help, const char* flag, const char* flagHelp,
                 int (*run)(const Where&, bool)) {
    auto given = std::make_shared<bool>(false);
    auto verb = addClusterOptions(tool, upgrade->add_subcommand(name, help), true);
    verb->add_flag(flag, *given, flagHelp);
    tool.setAction(verb, [&tool, given, run]() { return run(tool.where, *given); });
  };
  add("status", "Show each daemon's version, older mounts and the metadata format", "--json",
      "Print JSON", showUpgrade);
  add("finalize", "Raise the metadata format; this cannot be undone", "-y,--yes",
      "Proceed; without this only the plan is shown", finalizeUpgrade);
}

}  // namespace dfs
