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
  InodeId directory, toDirectory;  // the second of a rename or link
  std::string name, toName;
  InodeId subject;  // whose attributes may change; 0: the name is free, so mostly it is created
  bool isDirectory = false;
};

uint32_t randomOwnerId(SimRandom& random);       // of a user or group: root, or one of two others
std::string randomEntryName(SimRandom& random);  // "a" to "e"
std::string randomAcl(SimRandom& random);
// In the kernel's format. Half of them say no more than a mode.

// With random groups. Root has all capabilities, and others rarely.
void fillRandomCredentials(SimRandom& random, uint32_t uid, schema::Credentials::Builder to);
// A create has no inode number, and makes no device.
void fillRandomCommand(SimRandom& random, const CommandTarget& target,
                       schema::Command::Do::Builder what);

}  // namespace dfs
