#pragma once
// The quotas, schedules, enforced rule and storage policy of a directory, kept after its removal so
// that a restore can set them again (F8). PERSISTED from format 8 on: see README.md.
//
// Thread: the loop's. Functions of the store alone; results are copies.
// Invariant: at most kRemovedSettingsMax records are kept, and those of the oldest directories are
// dropped first.

#include "common/base/cold_rule.h"
#include "common/base/storage_policy.h"
#include "nameserver/meta/snapshots/snapshot_table.h"

namespace dfs::meta {

struct DirectorySettings {
  Usage limit;
  std::vector<ScheduleRecord> schedules;  // Only everySec, keep and owner.uid are kept.
  Time unknownUpTo;
  // Set if no settings were found. A directory that was created up to this time may have had some.

  Usage eachLimit = {};
  std::optional<KeepRecord> enforcedRule = {};  // Its wholeSince is not kept.
  std::optional<StoragePolicy> policy = {};
  ColdRule cold = {};  // The cold rule of `policy`.
};

DirectorySettings settingsOf(Store& store, InodeId directory);
// Returns the directory's current settings, or its last ones if it was removed.

std::vector<InodeId> directoriesWithSettings(Store& store, InodeId after, size_t max);
// Returns the directories with a quota, a schedule, a retention rule or a policy, in order of inode
// number. Some of them may have been removed.

bool isPaused(Store& store, const ScheduleRecord& schedule);
// Returns whether an enforced retention rule suspends the schedule (P9).

void saveSettings(Store& store, const Inode& directory);
// Call this before the directory's removal erases its settings.

void markSettingsUnknown(Store& store, Time createdUpTo);

}  // namespace dfs::meta
