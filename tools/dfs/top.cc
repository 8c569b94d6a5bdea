// dfs top: which machines, users and programs cause the load.

#include "common/program/command_failure.h"
#include "tools/dfs/verb.h"
#include "tools/files/report.h"
#include "tools/status/load_text.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <iostream>

namespace dfs {
namespace {

struct TopRequest {
  std::string by = "program";
  uint64_t count = 0;
  bool json = false;
};

status::ClusterLoad askLoad(ClusterClient& cluster) {
  std::string json;
  cluster.acrossFailovers(
      [&]() { json = cluster.ask(cluster.admin().loadRequest().send()).getJson(); });
  return status::parse<status::ClusterLoad>(json);
}

std::optional<uint32_t> ownUidUnlessAdministrator(ClusterClient& cluster) {
  if (geteuid() == 0) return std::nullopt;
  auto request = cluster.admin().resolveRequest();
  request.setPath(kj::StringPtr("/").asBytes());
  if (cluster.ask(request.send()).getAttr().getUid() == geteuid()) return std::nullopt;
  return geteuid();
}

size_t rowsOfTerminal() {
  constexpr size_t kOtherLines = 9, kRowsMin = 10;  // heading, notes and cursor
  winsize size{};
  ioctl(STDOUT_FILENO, TIOCGWINSZ, &size);
  return std::max<size_t>(size.ws_row, kOtherLines + kRowsMin) - kOtherLines;
}

int showTop(const Where& where, const TopRequest& asked) {
  constexpr const char* kClearScreen = "\x1b[H\x1b[J";
  auto grouping = asked.by == "user"      ? LoadGrouping::USER
                  : asked.by == "machine" ? LoadGrouping::MACHINE
                                          : LoadGrouping::PROGRAM;
  bool isLive = asked.count == 0 && !asked.json && isatty(STDOUT_FILENO) != 0;
  ClusterClient cluster(where);
  auto onlyUid = ownUidUnlessAdministrator(cluster);
  OwnerNames owners;
  auto nameOfUser = [&owners](uint32_t uid) { return owners.user(uid); };
  for (uint64_t i = 0; std::cout && (isLive || i < std::max<uint64_t>(asked.count, 1)); ++i) {
    if (i > 0) cluster.pause(1000);
    auto view = viewOfLoad(askLoad(cluster), grouping, onlyUid);
    if (asked.json) {
      std::cout << loadJson(view, nameOfUser);
    } else if (isLive) {
      std::cout << kClearScreen << loadText(view, nameOfUser, rowsOfTerminal());
    } else {
      std::cout << (i > 0 ? "\n" : "") << loadText(view, nameOfUser, SIZE_MAX);
    }
    std::cout.flush();
  }
  return kExitOk;
}

}  // namespace

void addTop(Tool& tool) {
  auto asked = std::make_shared<TopRequest>();
  auto verb = addClusterOptions(
      tool, tool.app.add_subcommand("top", "Show the load by machine, user and program"), true);
  verb->add_option("--by", asked->by, "Sum by program (the default), user or machine")
      ->type_name("WHAT")
      ->check(CLI::IsMember({"program", "user", "machine"}).description(""));
  verb->add_option("-n,--count", asked->count, "Print this many reports, one a second")
      ->type_name("N");
  verb->add_flag("--json", asked->json, "Print each report as one line of JSON");
  verb->footer(
      "On a terminal it refreshes every second until Ctrl-C; otherwise it prints one report.\n"
      "OPS/S counts all requests of programs but reads and writes, CALLS/S (--by machine) those\n"
      "that reach the name server. `dfs limit set` slows a user or a machine down.\n"
      "Example:\n"
      "  dfs top\n"
      "  dfs top --by user --json");
  tool.setAction(verb, [&tool, asked]() { return showTop(tool.where, *asked); });
}

}  // namespace dfs
