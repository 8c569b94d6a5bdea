#pragma once
// Which commands are admitted on a full disk (R5): all but those that make something new. What frees space needs more
// than removals: a client has to get in, and to publish and give back what it holds; a chain must be able to change, or its
// blocks are out of reach. What these add is bounded: new rows need block ids, and those are refused.
//
// Thread: any.

#include <rpc-schema/command.capnp.h>

namespace dfs {

inline bool needsRoom(schema::Command::Reader command) {
  auto what = command.getDo();
  switch (what.which()) {
    case schema::Command::Do::CREATE_CLUSTER:
    case schema::Command::Do::CREATE:
    case schema::Command::Do::LINK:
    case schema::Command::Do::ALLOT:
    case schema::Command::Do::CLONE:
    case schema::Command::Do::COUNT_USAGE:
    case schema::Command::Do::CORRECT_HOLES:
      return true;
    case schema::Command::Do::SETXATTR:
      return !what.getSetxattr().getRemove();
    case schema::Command::Do::CHANGE_SNAPSHOTS:
      return what.getChangeSnapshots().isCreate();
    default:
      return false;
  }
}

}  // namespace dfs
