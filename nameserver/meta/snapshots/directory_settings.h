#pragma once
// The quotas, schedules, enforced rule and storage policy of a directory, kept after its removal so
// that a restore can set them again (F8). PERSISTED from format 8 on: see README.md.
//
// Thread: the loop's. Functions of the store alone; results are copies.
// Invariant: at most kRemovedSettingsMax are kept; those of the oldest directories go first.

#include "common/base/cold_rule.h"
#include "common/base/storage_policy.h"
#include "nameserver/meta/snapshots/snapshot_table.h"

namespace dfs::meta {

struct DirectorySettings {
  Usage limit;
  std::vector<ScheduleRecord> schedules;  // only everySec, keep and owner.uid are kept
  Time unknownUpTo;  // if there are none: a directory created up to this time may have had some
  Usage eachLimit = {};
  std::optional<KeepRecord> enforcedRule = {};  // without wholeSince
  std::optional<StoragePolicy> policy = {};
  ColdRule cold = {};  // of that policy
};

DirectorySettings settingsOf(Store& store, InodeId directory);
// Returns its current ones, or the last ones of a directory that was removed.

std::vector<InodeId> directoriesWithSettings(Store& store, InodeId after, size_t max);
// Those with a quota, a schedule, a retention rule or a policy, in order. Some may have been removed.

bool isPaused(Store& store, const ScheduleRecord& schedule);  // by an enforced rule (P9)

void saveSettings(Store& store, const Inode& directory);  // before its removal ends them
void markSettingsUnknown(Store& store, Time createdUpTo);

}  // namespace dfs::meta
