#pragma once
// Reduces the queue of an ended session to steps that remove, rename and replace nothing (D5).
//
// Thread: any; a pure function.

#include "fuse-client/meta/logged_command.h"

#include <vector>

namespace dfs {

struct NetEffect {
  std::vector<LoggedCommand> steps;
  // The creations, under their final names, and the changes of attributes. A directory comes before
  // its contents. Nothing is left of an inode that was both created and removed.
  std::vector<LoggedCommand> dropped;
  // The removals and renames of inodes that the name server already has.
};

NetEffect netEffectOf(std::vector<LoggedCommand> queue);
// REQUIRES: none of the commands has been applied.

}  // namespace dfs
