#include "tools/dfs/command_table.h"

#include "common/text/name_text.h"
#include "common/text/table_text.h"

#include <algorithm>
#include <iostream>

namespace dfs {
namespace {

constexpr CommandRow kCommands[] = {
    {"init", PathScope::NONE},
    {"join", PathScope::NONE},
    {"leave", PathScope::NONE, Consent::PLAN},
    {"config check", PathScope::NONE},
    {"config show", PathScope::NONE},
    {"config init", PathScope::NONE},
    {"config data-dirs", PathScope::NONE},
    {"invite", PathScope::CHECKED},
    {"machine ls", PathScope::REPORT},
    {"machine revoke", PathScope::CLUSTER, Consent::PLAN},
    {"machine remove", PathScope::CLUSTER, Consent::PLAN},
    {"security status", PathScope::REPORT},
    {"security prepare", PathScope::CLUSTER},
    {"security on", PathScope::CLUSTER},
    {"security rotate", PathScope::CLUSTER},
    {"security phrase", PathScope::CLUSTER},
    {"security token", PathScope::CLUSTER},
    {"security recover", PathScope::CLUSTER},
    {"status", PathScope::REPORT},
    {"health", PathScope::REPORT},
    {"where", PathScope::PATH},
    {"top", PathScope::REPORT},
    {"stats", PathScope::NONE},
    {"why", PathScope::NONE},
    {"locks", PathScope::REPORT, Consent::ASK_OR_PLAN},
    {"bench", PathScope::PATH},
    {"version", PathScope::NONE},
    {"help", PathScope::NONE},
    {"fsck", PathScope::CLUSTER, Consent::PLAN},
    {"lost ls", PathScope::PATH},
    {"lost rm", PathScope::PATH, Consent::ASK_OR_PLAN},
    {"set-aside ls", PathScope::NONE},
    {"set-aside extract", PathScope::NONE},
    {"set-aside drop", PathScope::NONE, Consent::ASK_OR_PLAN},
    {"give-up-disk", PathScope::NONE, Consent::ASK_OR_GO_ON},
    {"node ls", PathScope::REPORT},
    {"node add", PathScope::NONE},
    {"node class", PathScope::CLUSTER},
    {"node drain", PathScope::CLUSTER, Consent::PLAN},
    {"node remove", PathScope::CLUSTER, Consent::PLAN},
    {"node maintain", PathScope::CLUSTER},
    {"node resume", PathScope::CLUSTER},
    {"node accept", PathScope::CLUSTER, Consent::ASK_OR_REFUSE},
    {"classes", PathScope::REPORT},
    {"classes on", PathScope::CLUSTER, Consent::ASK_OR_PLAN},
    {"group ls", PathScope::REPORT},
    {"group lead", PathScope::CLUSTER},
    {"group remove", PathScope::CLUSTER, Consent::PLAN},
    {"group recover", PathScope::CLUSTER, Consent::PLAN},
    {"upgrade status", PathScope::REPORT},
    {"upgrade finalize", PathScope::CLUSTER, Consent::PLAN},
    {"replicas", PathScope::CHECKED, Consent::PLAN},
    {"scrub status", PathScope::REPORT},
    {"scrub start", PathScope::CLUSTER},
    {"limit set", PathScope::CLUSTER},
    {"limit ls", PathScope::REPORT},
    {"limit rm", PathScope::CLUSTER},
    {"put", PathScope::PATH},
    {"get", PathScope::PATH},
    {"ls", PathScope::PATH},
    {"cat", PathScope::PATH},
    {"info", PathScope::PATH},
    {"cp", PathScope::PATH},
    {"mv", PathScope::PATH},
    {"rm", PathScope::PATH},
    {"mkdir", PathScope::PATH},
    {"watch", PathScope::PATH},
    {"trash ls", PathScope::PATH},
    {"trash restore", PathScope::PATH},
    {"trash purge", PathScope::PATH, Consent::PLAN},
    {"log", PathScope::PATH},
    {"restore", PathScope::PATH},
    {"keep", PathScope::PATH, Consent::ASK_OR_GO_ON},
    {"du", PathScope::PATH},
    {"quota set", PathScope::PATH},
    {"quota get", PathScope::PATH},
    {"quota ls", PathScope::PATH},
    {"quota rm", PathScope::PATH},
    {"policy set", PathScope::PATH, Consent::ASK_OR_REFUSE},
    {"policy show", PathScope::PATH},
    {"policy ls", PathScope::PATH},
    {"policy rm", PathScope::PATH, Consent::ASK_OR_REFUSE},
    {"policy apply", PathScope::PATH, Consent::ASK_OR_PLAN},
    {"policy wait", PathScope::PATH},
    {"snapshot create", PathScope::PATH},
    {"snapshot ls", PathScope::PATH},
    {"snapshot rm", PathScope::PATH, Consent::ASK_OR_GO_ON},
    {"snapshot hold", PathScope::PATH},
    {"snapshot release", PathScope::PATH},
    {"snapshot diff", PathScope::PATH},
    {"snapshot restore", PathScope::PATH},
    {"snapshot schedule", PathScope::PATH},
    {"snapshot run", PathScope::PATH},
    {"sync", PathScope::NONE},
    {"warm", PathScope::PATH},
    {"remount", PathScope::NONE},
    {"umount", PathScope::NONE},
    {"mirror add", PathScope::PATH},
    {"mirror status", PathScope::PATH},
    {"mirror sync", PathScope::PATH, Consent::REFUSE},
    {"mirror verify", PathScope::PATH},
    {"mirror promote", PathScope::PATH},
    {"mirror demote", PathScope::PATH, Consent::REFUSE},
    {"mirror rm", PathScope::PATH},
    {"mirror serve", PathScope::PATH},
    {"settings", PathScope::PATH},
    {"dump", PathScope::CLUSTER},
    {"load", PathScope::NONE, Consent::PLAN},
    {"rescue", PathScope::NONE},
    {"serve http", PathScope::CHECKED},
    {"serve s3", PathScope::CHECKED},
    {"token create", PathScope::PATH},
    {"token ls", PathScope::REPORT},
    {"token revoke", PathScope::CHECKED},
    {"token export-expiry", PathScope::NONE},
    {"dev up", PathScope::NONE},
    {"dev down", PathScope::NONE},
    {"dev status", PathScope::NONE},
    {"dev kill", PathScope::NONE},
    {"dev stop", PathScope::NONE},
    {"dev cont", PathScope::NONE},
    {"dev start", PathScope::NONE},
};

const char* scopeText(PathScope scope) {
  constexpr const char* kTexts[] = {"", "path", "report", "cluster", "cluster, checked"};
  return kTexts[static_cast<size_t>(scope)];
}

const char* consentText(Consent consent) {
  constexpr const char* kTexts[] = {
      "", "plan", "asks, or plan", "asks, or goes on", "asks, or exit 8", "exit 8"};
  return kTexts[static_cast<size_t>(consent)];
}

}  // namespace

std::span<const CommandRow> commandTable() {
  return kCommands;
}

const CommandRow* findCommand(std::string_view name) {
  const auto* found = std::ranges::find(kCommands, name, &CommandRow::name);
  return found == std::end(kCommands) ? nullptr : found;
}

std::string commandTableText() {
  std::vector<Cells> rows{{"COMMAND", "SCOPE", "WITHOUT --yes"}};
  for (const auto& row : kCommands)
    rows.push_back({std::string(row.name), scopeText(row.scope), consentText(row.consent)});
  return tableText(std::move(rows));
}

void sayIfWholeCluster(const Where& where) {
  if (!directoryNamed(where)) return;
  std::cerr << "dfs: this concerns the whole cluster; " << shown(where.path)
            << " only selects it\n";
}

}  // namespace dfs
