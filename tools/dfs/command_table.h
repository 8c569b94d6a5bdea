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
  NONE,     // it takes no path of a cluster, or is about a mount or this machine
  PATH,     // it reads or changes only what the path names
  REPORT,   // the path selects the cluster, about all of which it reports
  CLUSTER,  // the path selects the cluster. Given another directory than the root, the frame says so
  CHECKED,  // likewise, but the command says so itself, and refuses where that would be harmful
};

enum class Consent {
  // Without --yes:
  NONE,           // it goes on
  PLAN,           // it shows its plan, and exits with 0
  ASK_OR_PLAN,    // it asks on a terminal, and otherwise shows its plan and exits with 0
  ASK_OR_GO_ON,   // it asks on a terminal, and otherwise goes on
  ASK_OR_REFUSE,  // it asks on a terminal, and otherwise exits with 8
  REFUSE,         // it exits with 8
  // Only the last two are for new commands: a script cannot tell the others from success.
};

struct CommandRow {
  std::string_view name;  // "node drain"
  PathScope scope;
  Consent consent = Consent::NONE;
};

std::span<const CommandRow> commandTable();
const CommandRow* findCommand(std::string_view name);  // null: it has no row
std::string commandTableText();                        // for `dfs help --all`

void sayIfWholeCluster(const Where& where);

}  // namespace dfs
