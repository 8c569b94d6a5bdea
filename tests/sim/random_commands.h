#pragma once
// Random changes of names and attributes, as any user may ask for them.
//
// Thread: the simulator's.

#include "common/base/ids.h"
#include "tests/sim/world/sim_random.h"

#include <rpc-schema/command.capnp.h>

#include <string>

namespace dfs {

struct CommandTarget {
  InodeId directory, toDirectory;  // `toDirectory` is the destination of a rename or link.
  std::string name, toName;
  InodeId subject;
  // The inode whose attributes may change. Zero means that the name is free, and then most commands
  // create it.

  bool isDirectory = false;
};

uint32_t randomOwnerId(SimRandom& random);       // Returns a user or group id: 0 (root), 1 or 2.
std::string randomEntryName(SimRandom& random);  // Returns one of "a" to "e".
std::string randomAcl(SimRandom& random);
// Returns an ACL in the kernel's format. Half of the ACLs are equivalent to a mode.

// Picks random groups. Root gets all capabilities, and other users rarely do.
void fillRandomCredentials(SimRandom& random, uint32_t uid, schema::Credentials::Builder to);
// If the command is a create, it has no inode number, and never makes a device.
void fillRandomCommand(SimRandom& random, const CommandTarget& target,
                       schema::Command::Do::Builder what);

}  // namespace dfs
