#pragma once
// Writes a directory's quotas, snapshot schedules and other settings into the replies to a session.
//
// Thread: any.

#include "nameserver/meta/snapshots/directory_settings.h"

#include <rpc-schema/namespace.capnp.h>

namespace dfs {

inline void describeSchedules(const std::vector<meta::ScheduleRecord>& schedules,
                              capnp::List<schema::SnapshotSchedule>::Builder to) {
  for (unsigned i = 0; i < to.size(); ++i) {
    to[i].setEverySec(schedules[i].everySec);
    to[i].setKeep(schedules[i].keep);
    to[i].setUid(schedules[i].owner.uid);
  }
}

inline void describeRule(const meta::KeepRecord& rule, bool enforced,
                         schema::SetKeeping::Builder to) {
  to.setDays(rule.days);
  to.setMinAge(rule.minAgeSec);
  if (enforced) to.setEnforcement(schema::SetKeeping::Enforcement::ON);
}

inline void describeSettings(const meta::DirectorySettings& settings,
                             schema::DirectorySettings::Builder to) {
  toWire(settings.limit, to.initLimit());
  describeSchedules(settings.schedules, to.initSchedules(settings.schedules.size()));
  toWire(settings.unknownUpTo, to.initUnknownUpTo());
  toWire(settings.eachLimit, to.initEachLimit());
  if (settings.enforcedRule) describeRule(*settings.enforcedRule, true, to.initEnforcedRule());
  if (settings.policy) toWire(*settings.policy, to.initPolicy());
  if (settings.cold) toWire(settings.cold, to.initCold());
}

}  // namespace dfs
