#pragma once
// Reduces the queue of an ended session to steps that remove, rename and replace nothing (D5).
//
// Thread: any; a pure function.

#include "fuse-client/meta/logged_command.h"

#include <vector>

namespace dfs {

struct NetEffect {
  std::vector<LoggedCommand> steps;
  // Creations, under their final names, and changes of attributes. A directory comes before what is in it. Nothing is left of an
  // inode that was both created and removed.
  std::vector<LoggedCommand> dropped;  // removals and renames of what the name server has
};

NetEffect netEffectOf(std::vector<LoggedCommand> queue);  // REQUIRES: none of it was applied

}  // namespace dfs
