#pragma once
// Every command of `dfs`, with what its path means and how it gets consent. A command without a row
// does not run.
//
// Thread: main's.

#include "common/program/finder.h"

#include <span>
#include <string_view>

namespace dfs {

enum class PathScope {
  NONE,     // The command takes no path of a cluster, or is about a mount or this machine.
  PATH,     // The command reads or changes only what the path names.
  REPORT,   // The path selects the cluster, and the command reports on the whole cluster.
  CLUSTER,  // The path only selects the cluster. For a directory below the root, main() says so.
  CHECKED,  // Like CLUSTER, but the command itself says so, and refuses where it could do harm.
};

enum class Consent {
  // What a command does without --yes.
  NONE,           // It goes on.
  PLAN,           // It shows its plan, and exits with 0.
  ASK_OR_PLAN,    // It asks on a terminal, and otherwise shows its plan and exits with 0.
  ASK_OR_GO_ON,   // It asks on a terminal, and otherwise goes on.
  ASK_OR_REFUSE,  // It asks on a terminal, and otherwise exits with 8.
  REFUSE,         // It exits with 8.
  // New commands use only the last two, because a script cannot tell the others from success.
};

struct CommandRow {
  std::string_view name;  // For example, "node drain".
  PathScope scope;
  Consent consent = Consent::NONE;
};

std::span<const CommandRow> commandTable();
const CommandRow* findCommand(std::string_view name);  // Returns null if the command has no row.
std::string commandTableText();                        // For `dfs help --all`.

void sayIfWholeCluster(const Where& where);

}  // namespace dfs
