#pragma once
// What a member needs in order to repair itself, kept apart from the files that it may lose (N12). PERSISTED; README.md has the
// formats. A file with a wrong checksum counts as absent, but a mark counts by its name alone.
//
// Thread: the loop's. Writing throws a sentence if the disk fails or is full; a crash leaves the old file or the new one.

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
  bool ofLog = false;  // or of term and vote; else of the database alone
  std::string text;
};
Damage damageOf(const kj::Exception& exception);  // REQUIRES: isDamage()
Task<std::optional<Damage>> loadDamageMark(Disk& disk);
Task<void> markDamage(Disk& disk, Damage damage);

struct Repair {
  int64_t timeSec = 0;  // 0: there was none
  std::string damage;
};
Task<Repair> loadLastRepair(Disk& disk);
Task<void> markRepaired(Disk& disk, Repair repair);  // removes the marks of damage

}  // namespace dfs
