#include "tools/files/cold_report.h"

#include "common/text/cold_text.h"
#include "common/text/name_text.h"
#include "common/text/size_text.h"

namespace dfs {
namespace {

unsigned metadataFailures(const PolicyPlan& plan) {
  return plan.nameServers == 0 ? 0 : (plan.nameServers - 1U) / 2;
}

std::string coldLimitsText(const PolicyPlan& plan) {
  // What survives less than the cold blocks do.
  Tolerance replicas(plan.after), cold(plan.after, plan.coldAfter);
  std::string text;
  if (replicas.isBelow(cold)) {
    text +=
        "    but      small, recent and shared blocks survive only what their replicas do, and\n"
        "             beyond that cold data is unavailable until the stores return or are "
        "removed;\n"
        "             to match the code, use --replicas " +
        std::to_string(cold.disks + 1) + "\n";
  }
  if (metadataFailures(plan) < cold.hosts) {
    text += "    but      with " + counted(plan.nameServers, "name server", "name servers") +
            ", the metadata tolerates the loss of " + std::to_string(metadataFailures(plan)) +
            "; to match, run " + std::to_string(2 * cold.hosts + 1) + "\n";
  }
  return text;
}

}  // namespace

Tolerance::Tolerance(const PolicyOutlook& replicas, const ColdOutlook& cold)
    : disks(cold.code ? cold.diskFailures : replicas.diskFailures),
      hosts(cold.code ? cold.hostFailures : replicas.hostFailures),
      zones(cold.code ? cold.zoneFailures : replicas.zoneFailures),
      hasZones(replicas.hasZones) {}

std::string Tolerance::text() const {
  if (disks == 0) return "no failure: a lost disk loses files";
  auto loss = "the loss of " + counted(disks, "disk", "disks");
  if (hosts == 0) return loss + ", but not of a machine";
  loss += " or " + counted(hosts, "machine", "machines");
  if (!hasZones) return loss;
  return loss + (zones == 0 ? ", but not of a zone" : " or " + counted(zones, "zone", "zones"));
}

std::string coldOutlookText(const PolicyPlan& plan) {
  if (!plan.cold) return "";
  auto& cold = plan.coldAfter;
  auto text = "  cold       " + coldRuleText(plan.cold) + "\n";
  if (!cold.obstacle.empty()) return text + "    not met  " + shown(cold.obstacle) + "\n";
  text += "    space    " + sizeText(static_cast<double>(cold.bytesFree)) + " free of " +
          sizeText(static_cast<double>(cold.bytes)) + "\n";
  text += "    survives " + Tolerance(plan.after, cold).text() + "\n";
  if (cold.diskFailures != 0) {
    text += cold.canHeal
                ? "    heals    by itself after the loss of a machine\n"
                : "    heals    only when a lost machine is replaced; add one to have a spare\n";
  }
  return text + coldLimitsText(plan);
}

std::string coldFigures(const DirectoryPolicy& found) {
  auto& progress = found.coldProgress;
  if (progress.counts != ColdCounts()) return coldCountsText(progress.counts);
  if (!found.cold) return "";
  if (found.hidesFigures) return "not shown to you";
  return progress.countedAgoMs == 0 ? "no data" : "not counted yet";
}

std::string coldProgressText(const DirectoryPolicy& found) {
  auto figures = coldFigures(found);
  if (figures.empty()) return "";
  auto& obstacle = found.coldProgress.obstacle;
  return "  data       " + figures + (obstacle.empty() ? "" : "\n  held up    " + shown(obstacle)) +
         "\n";
}

void addColdOutlook(const PolicyPlan& plan, JsonObject& record) {
  if (!plan.cold) return;
  auto& cold = plan.coldAfter;
  record.update({{"coldSpaceBytes", cold.bytes}, {"coldSpaceBytesFree", cold.bytesFree}});
  record.update({{"coldDiskFailures", cold.diskFailures}, {"coldHostFailures", cold.hostFailures}});
  if (plan.after.hasZones) record["coldZoneFailures"] = cold.zoneFailures;
  record["nameServerFailures"] = metadataFailures(plan);
  record.update({{"canHeal", cold.canHeal}, {"coldObstacle", cold.obstacle}});
}

void addColdProgress(const DirectoryPolicy& found, JsonObject& record) {
  if (found.hidesFigures) return;
  auto& [counts, obstacle, countedAgoMs] = found.coldProgress;
  record.update({{"coldBytes", counts.coldBytes}, {"savedBytes", counts.savedBytes}});
  record["waitingBytes"] = counts.waitingBytes;
  record["returningBytes"] = counts.returningBytes;
  record["recentBytes"] = counts.recentBytes;
  record["openBytes"] = counts.openBytes;
  record["skippedBytes"] = counts.skippedBytes;
  record.update({{"heldUpBy", obstacle}, {"countedAgoMs", countedAgoMs}});
}

}  // namespace dfs
