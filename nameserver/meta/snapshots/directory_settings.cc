#include "nameserver/meta/snapshots/directory_settings.h"

#include "common/base/limits.h"
#include "nameserver/meta/history/enforced_rules.h"
#include "nameserver/meta/policy_records.h"
#include "nameserver/meta/quotas/quota_records.h"
#include "nameserver/meta/record_bytes.h"
#include "nameserver/meta/snapshots/snapshot_holds.h"

namespace dfs::meta {
namespace {

constexpr size_t kSavedSchedulesMax = 32;  // bounds the size of a record
constexpr uint8_t kExtendedSettings = 2;   // the version with a default quota and an enforced rule
constexpr uint8_t kSettingsWithPolicy = 3;
constexpr uint8_t kSettingsWithColdRule = 4;

struct SettingsSummary {
  uint32_t count = 0;
  Time unknownUpTo;
};

SettingsSummary settingsSummary(Store& store) {
  KJ_IF_MAYBE(value, store.get(Table::SNAPSHOT, key(SnapshotKey::SETTINGS, 0))) {
    Reader r(*value);
    return {r.u32(), r.time()};
  }
  return {};
}

void changeSettingsSummary(Store& store, uint32_t added, Time unknownUpTo) {
  auto old = settingsSummary(store);
  store.put(Table::SNAPSHOT, key(SnapshotKey::SETTINGS, 0),
            Writer().u32(old.count + added).time(std::max(old.unknownUpTo, unknownUpTo)).done());
}

DirectorySettings currentSettings(Store& store, InodeId directory) {
  DirectorySettings settings{ownLimit(store, directory),
                             schedulesOn(store, directory),
                             {},
                             defaultLimit(store, directory)};
  if (isEnforced(store, directory))
    settings.enforcedRule = store.read<KeepRecord>(Table::KEEP, key(directory.value));
  settings.policy = ownPolicy(store, directory);
  settings.cold = ownColdRule(store, directory);
  return settings;
}

void dropOldestSettings(Store& store) {
  auto oldest = store.from(Table::SNAPSHOT, key(SnapshotKey::SETTINGS, 1));
  auto created = Reader(oldest->value(), kSettingsWithColdRule).time();
  store.erase(Table::SNAPSHOT, key(SnapshotKey::SETTINGS, keyNumber(oldest->key(), 1)));
  markSettingsUnknown(store, created);
}

}  // namespace

DirectorySettings settingsOf(Store& store, InodeId directory) {
  KJ_IF_MAYBE(inode, store.inode(directory)) {
    if (inode->nlink > 0) return currentSettings(store, directory);
  }
  KJ_IF_MAYBE(value, store.get(Table::SNAPSHOT, key(SnapshotKey::SETTINGS, directory.value))) {
    Reader r(*value, kSettingsWithColdRule);
    r.time();
    DirectorySettings saved{{r.u64(), r.u64()}, {}, {}};
    if ((*value)[0] >= kExtendedSettings) {
      saved.eachLimit = {r.u64(), r.u64()};
      if (r.u8() != 0) saved.enforcedRule = KeepRecord{r.u32(), r.u32()};
    }
    if ((*value)[0] >= kSettingsWithPolicy)
      saved.policy = StoragePolicy{static_cast<StorageClass>(r.u8()), r.u8()};
    if ((*value)[0] >= kSettingsWithColdRule) saved.cold = {{r.u8(), r.u8()}, r.u64()};
    while (!r.atEnd()) saved.schedules.push_back({directory, r.u32(), r.u32(), {r.u32()}});
    return saved;
  }
  return DirectorySettings{{}, {}, settingsSummary(store).unknownUpTo};
}

std::vector<InodeId> directoriesWithSettings(Store& store, InodeId after, size_t max) {
  auto nextIn = [&store, &after](Table table, auto section) {
    auto at = store.from(table, key(section, after.value + 1));
    return hasPrefix(*at, key(section)) ? keyNumber(at->key(), 1) : UINT64_MAX;
  };
  std::vector<InodeId> found;
  while (found.size() < max && after.value != UINT64_MAX) {
    auto rules = store.keysAbove(Table::KEEP, after.value, 1);
    after = InodeId(std::min(
        {nextIn(Table::USAGE, UsageKey::QUOTA), nextIn(Table::USAGE, UsageKey::DEFAULT_QUOTA),
         nextIn(Table::SNAPSHOT, SnapshotKey::SCHEDULE), nextIn(Table::META, MetaKey::POLICY),
         rules.empty() ? UINT64_MAX : rules[0]}));
    if (after.value != UINT64_MAX) found.push_back(after);
  }
  return found;
}

bool isPaused(Store& store, const ScheduleRecord& schedule) {
  return !schedule.owner.admin && touchesEnforcedRule(store, schedule.directory);
}

void saveSettings(Store& store, const Inode& directory) {
  if (!supportsHolds(store)) return;
  auto settings = currentSettings(store, directory.ino);
  bool isExtended = !settings.eachLimit.isZero() || settings.enforcedRule || settings.policy;
  if (settings.limit.isZero() && settings.schedules.empty() && !isExtended) return;
  if (settings.schedules.size() > kSavedSchedulesMax)
    return markSettingsUnknown(store, directory.btime);
  if (settingsSummary(store).count < kRemovedSettingsMax) {
    changeSettingsSummary(store, 1, {});
  } else {
    dropOldestSettings(store);
  }
  auto& policy = settings.policy;
  auto& cold = settings.cold;
  auto version = policy ? kSettingsWithPolicy : isExtended ? kExtendedSettings : kVersion;
  Writer w(cold ? kSettingsWithColdRule : version);
  w.time(directory.btime).u64(settings.limit.bytes).u64(settings.limit.inodes);
  auto& rule = settings.enforcedRule;
  if (isExtended)
    w.u64(settings.eachLimit.bytes).u64(settings.eachLimit.inodes).u8(rule.has_value());
  if (rule) w.u32(rule->days).u32(rule->minAgeSec);
  if (policy) w.u8(static_cast<uint8_t>(policy->storageClass)).u8(policy->replicas);
  if (cold) w.u8(cold.code.data).u8(cold.code.parity).u64(cold.afterSec);
  for (auto& one : settings.schedules) w.u32(one.everySec).u32(one.keep).u32(one.owner.uid);
  store.put(Table::SNAPSHOT, key(SnapshotKey::SETTINGS, directory.ino.value), w.done());
}

void markSettingsUnknown(Store& store, Time createdUpTo) {
  changeSettingsSummary(store, 0, createdUpTo);
}

}  // namespace dfs::meta
