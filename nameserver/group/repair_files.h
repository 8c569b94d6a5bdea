#pragma once
// The files that a member needs in order to repair itself, kept apart from the files that it may
// lose (N12). PERSISTED; README.md has the formats. A file with a wrong checksum counts as absent,
// except that a damage mark counts as long as its file exists.
//
// Thread: the loop's. Writing throws an error message if the disk fails or is full. A crash leaves
// the old file or the new one.

#include "common/async/task.h"
#include "common/base/env.h"
#include "nameserver/raft/configuration.h"

#include <optional>

namespace dfs {

inline constexpr const char* kPeersFile = "peers";

struct KnownPeers {
  MemberId self = 0;
  Configuration configuration;
  bool operator==(const KnownPeers&) const = default;
};
Task<std::optional<KnownPeers>> loadPeers(Disk& disk);
Task<void> savePeers(Disk& disk, const KnownPeers& peers);
Task<void> forgetPeers(Disk& disk);

struct Damage {
  bool ofLog = false;
  // True if the log or the file with term and vote is damaged, and false if only the database is.

  std::string text;
};
Damage damageOf(const kj::Exception& exception);  // REQUIRES: isDamage()
Task<std::optional<Damage>> loadDamageMark(Disk& disk);
Task<void> markDamage(Disk& disk, Damage damage);

struct Repair {
  int64_t timeSec = 0;  // Zero means that there has been no repair.
  std::string damage;
};
Task<Repair> loadLastRepair(Disk& disk);
Task<void> markRepaired(Disk& disk, Repair repair);  // Also removes the damage marks.

}  // namespace dfs
