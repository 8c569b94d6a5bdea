// dfs limit set|ls|rm: caps on the operations and the bandwidth of a user or a machine.

#include "common/program/command_failure.h"
#include "common/text/limit_text.h"
#include "common/text/name_text.h"
#include "common/text/size_text.h"
#include "common/text/table_text.h"
#include "common/text/time_text.h"
#include "fuse-client/vfs/load_limits.h"
#include "tools/dfs/place.h"
#include "tools/dfs/verb.h"
#include "tools/files/report.h"
#include "tools/status/load_text.h"
#include "tools/transfer/remote.h"

#include <nlohmann/json.hpp>

#include <iostream>

namespace dfs {
namespace {

struct LimitArguments {
  std::string user, machine;
  std::string operations = "none", read = "none", write = "none";
  std::string life = "none";
  bool json = false;
};

// --- arguments ---

LoadLimit limitSubjectOf(const LimitArguments& a) {
  if (a.user.empty() == a.machine.empty())
    failCommand(kExitUsage, "give either --user USER or --machine NAME, as `dfs top` shows them");
  LoadLimit limit{.machine = a.machine};
  if (a.user.empty()) {
    if (!limit.isValid()) failCommand(kExitUsage, "that is too long for the name of a machine");
    return limit;
  }
  return {.uid = userCalled(a.user)};
}

LoadCounts limitRatesOf(const LimitArguments& a) {
  auto checked = [](const char* option, std::optional<uint64_t> rate, const char* forms) {
    if (!rate) failCommand(kExitUsage, std::string(option) + " takes " + forms);
    return *rate;
  };
  LoadCounts rates{checked("--ops", parseOperationRate(a.operations), kOperationRateForms),
                   checked("--read", parseByteRate(a.read), kByteRateForms),
                   checked("--write", parseByteRate(a.write), kByteRateForms)};
  if (rates == LoadCounts())
    failCommand(kExitUsage, "give --ops, --read or --write; `dfs limit rm` removes a limit");
  return rates;
}

uint32_t limitSecondsOf(const LimitArguments& a) {
  if (a.life == "none") return 0;
  auto seconds = durationCalled("--for", a.life).value_or(0);
  if (seconds == 0) failCommand(kExitUsage, "--for takes a time like 30m, 2h or 7d");
  return static_cast<uint32_t>(seconds);
}

// --- output ---

std::string limitSubjectText(const LoadLimit& limit) {
  return limit.machine.empty() ? "user " + OwnerNames().user(limit.uid)
                               : "machine " + limit.machine;
}

void printLimitsAsJson(const LimitListing& listing) {
  auto nameOfUser = [](uint32_t uid) { return OwnerNames().user(uid); };
  std::cout << dumped(limitsJson(listing, nameOfUser), 2) << "\n";
}

void printLimits(const LimitListing& listing, bool json) {
  for (auto& [limit, hasClients] : listing.entries) {
    if (hasClients) continue;
    std::cerr << "dfs: warning: no machine named " << shown(limit.machine)
              << " is connected; `dfs top --by machine` shows the names\n";
  }
  if (json) return printLimitsAsJson(listing);
  auto size = [](uint64_t rate) { return rate == 0 ? "" : sizeText(static_cast<double>(rate)); };
  std::vector<Cells> rows{{"LIMITED", "OPS/S", "READ/S", "WRITE/S", "EXPIRES"}};
  for (auto& [limit, hasClients] : listing.entries) {
    auto& rates = limit.perSec;
    rows.push_back(
        {limitSubjectText(limit), rates.operations == 0 ? "" : std::to_string(rates.operations),
         size(rates.bytesRead), size(rates.bytesWritten),
         limit.untilSec == 0 ? "never" : "in " + durationText(limit.untilSec - listing.now.sec)});
  }
  std::cout << (listing.entries.empty() ? "there are no limits\n" : tableText(kj::mv(rows)));
}

// --- the verbs ---

void checkLimitCall(Errno err) {
  if (err == Errno::PERM) {
    failCommand(
        kExitDenied,
        "only root and the owner of the cluster's root directory can manage limits, and not "
        "on a restricted client");
  }
  if (err == Errno::OVERFLOW) {
    failCommand(kExitFailed, "there are " + std::to_string(kLoadLimitsMax) +
                                 " limits already; remove one with `dfs limit rm`");
  }
  if (err != Errno::OK) failErrno("the limits", err);
}

Task<LimitListing> askLimits(Remote& remote, std::optional<LoadLimit> subject) {
  auto listing = co_await remote.answered(remote.vfs().loadLimits().list(remote.caller()));
  checkLimitCall(listing.err());
  std::erase_if(listing->entries,
                [&](auto& one) { return subject && !one.limit.hasSubjectOf(*subject); });
  co_return kj::mv(*listing);
}

Task<void> listLimits(Remote& remote, std::optional<LoadLimit> subject, bool json) {
  auto listing = co_await askLimits(remote, kj::mv(subject));
  printLimits(listing, json);
}

Task<void> changeLimit(Remote& remote, LoadLimit limit, uint32_t forSec, bool json) {
  auto old = co_await askLimits(remote, limit);
  auto subject = limitSubjectText(limit);
  if (old.entries.empty() && !limit.hasRates())
    failCommand(kExitNotFound, subject + " has no limit; `dfs limit ls` lists them");
  auto err =
      co_await remote.answered(remote.vfs().loadLimits().set(limit, forSec, remote.caller()));
  checkLimitCall(err);
  if (!json && !old.entries.empty()) {
    std::cout << (limit.hasRates() ? "replaced" : "removed") << " the limit of " << shown(subject)
              << ", which was " << limitText(old.entries[0].limit.perSec) << "\n";
  }
  if (limit.hasRates()) {
    co_await listLimits(remote, limit, json);
  } else if (json) {
    printLimitsAsJson(old);
  }
}

int runLimitVerb(const Where& where, kj::FunctionParam<Task<void>(Remote&)> work) {
  auto nameservers = findNameservers(where);
  refuseClosedSockets(nameservers);
  Remote remote(nameservers, {}, "dfs limit");
  remote.run(work(remote));
  return kExitOk;
}

}  // namespace

void addLimit(Tool& tool) {
  auto a = std::make_shared<LimitArguments>();
  auto family =
      tool.addFamily("limit", "Limit the operations and bandwidth of a user or a machine");
  auto addVerb = [&](const char* name, const char* help, bool hasSubject) {
    auto verb = addClusterOptions(tool, family->add_subcommand(name, help), true);
    verb->add_flag("--json", a->json, "Print JSON");
    if (!hasSubject) return verb;
    verb->add_option("--user", a->user, "A user name or uid, on all machines together")
        ->type_name("USER");
    verb->add_option("--machine", a->machine, "A machine as `dfs top` names it, with all its users")
        ->type_name("NAME");
    return verb;
  };

  auto set = addVerb("set", "Set a limit, replacing an earlier one", true);
  set->add_option("--ops,--calls", a->operations, "Operations per second: OPS/S in `dfs top`")
      ->type_name("N");
  set->add_option("--read", a->read, "Bytes read per second, like 50M")->type_name("SIZE");
  set->add_option("--write", a->write, "Bytes written per second")->type_name("SIZE");
  set->add_option("--for", a->life, "Expire after this time, like 30m or 2h")->type_name("TIME");
  set->footer(
      "Example:\n"
      "  dfs limit set --user bob --ops 500 --write 20M --for 2h\n"
      "  dfs limit set --machine node11 --read 100M");
  tool.setAction(set, [&tool, a]() {
    auto limit = limitSubjectOf(*a);
    limit.perSec = limitRatesOf(*a);
    auto forSec = limitSecondsOf(*a);
    return runLimitVerb(tool.where,
                        [&](Remote& r) { return changeLimit(r, limit, forSec, a->json); });
  });

  tool.setAction(addVerb("ls", "List the limits", false), [&tool, a]() {
    return runLimitVerb(tool.where, [&](Remote& r) { return listLimits(r, {}, a->json); });
  });

  tool.setAction(addVerb("rm", "Remove a limit", true), [&tool, a]() {
    auto limit = limitSubjectOf(*a);
    return runLimitVerb(tool.where, [&](Remote& r) { return changeLimit(r, limit, 0, a->json); });
  });
}

}  // namespace dfs
