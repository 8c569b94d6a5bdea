#include "common/base/cold_rule.h"

#include "common/base/storage_policy.h"

namespace dfs {

bool ColdRule::isValid() const {
  if (!code) return *this == ColdRule();
  return afterSec <= kColdAfterSecMax && (code == kColdOnHdd || (code.data > 1 && code.isValid()));
}

ErasureCode ColdRule::codeFor(uint8_t replicas) const {
  if (code != kColdOnHdd || replicas == 0) return code;
  return {1, static_cast<uint8_t>(replicas - 1)};
}

ColdRule ColdOptions::over(ColdRule current) const {
  ColdRule rule{code.value_or(current.code),
                afterSec.value_or(current ? current.afterSec : kColdAfterSecDefault)};
  return rule ? rule : ColdRule();
}

ColdCounts& ColdCounts::operator+=(const ColdCounts& other) {
  coldBytes += other.coldBytes;
  savedBytes += other.savedBytes;
  waitingBytes += other.waitingBytes;
  returningBytes += other.returningBytes;
  recentBytes += other.recentBytes;
  openBytes += other.openBytes;
  skippedBytes += other.skippedBytes;
  return *this;
}

ColdCounts& ColdCounts::operator-=(const ColdCounts& other) {
  coldBytes -= other.coldBytes;
  savedBytes -= other.savedBytes;
  waitingBytes -= other.waitingBytes;
  returningBytes -= other.returningBytes;
  recentBytes -= other.recentBytes;
  openBytes -= other.openBytes;
  skippedBytes -= other.skippedBytes;
  return *this;
}

ColdRule fromWire(schema::ColdRule::Reader r) {
  return {fromWire(r.getCode()), r.getAfterSec()};
}

void toWire(const ColdRule& rule, schema::ColdRule::Builder b) {
  toWire(rule.code, b.initCode());
  b.setAfterSec(rule.afterSec);
}

ColdOutlook fromWire(schema::ColdOutlook::Reader r) {
  return {fromWire(r.getCode()), r.getBytes(),   r.getBytesFree(),       r.getDiskFailures(),
          r.getHostFailures(),   r.getCanHeal(), r.getObstacle().cStr(), r.getZoneFailures()};
}

void toWire(const ColdOutlook& outlook, schema::ColdOutlook::Builder b) {
  toWire(outlook.code, b.initCode());
  b.setBytes(outlook.bytes);
  b.setBytesFree(outlook.bytesFree);
  b.setDiskFailures(outlook.diskFailures);
  b.setHostFailures(outlook.hostFailures);
  b.setZoneFailures(outlook.zoneFailures);
  b.setCanHeal(outlook.canHeal);
  b.setObstacle(outlook.obstacle.c_str());
}

ColdCounts fromWire(schema::ColdCounts::Reader r) {
  return {r.getColdBytes(),   r.getSavedBytes(), r.getWaitingBytes(), r.getReturningBytes(),
          r.getRecentBytes(), r.getOpenBytes(),  r.getSkippedBytes()};
}

void toWire(const ColdCounts& counts, schema::ColdCounts::Builder b) {
  b.setColdBytes(counts.coldBytes);
  b.setSavedBytes(counts.savedBytes);
  b.setWaitingBytes(counts.waitingBytes);
  b.setReturningBytes(counts.returningBytes);
  b.setRecentBytes(counts.recentBytes);
  b.setOpenBytes(counts.openBytes);
  b.setSkippedBytes(counts.skippedBytes);
}

std::string coldName(ErasureCode ofRule) {
  if (!ofRule) return "off";
  return ofRule == kColdOnHdd ? "hdd" : ofRule.text();
}

std::optional<ErasureCode> parseCold(std::string_view name) {
  if (name == "off") return ErasureCode();
  if (parseClass(name) == StorageClass::HDD) return kColdOnHdd;
  if (name.size() != 3 || name[1] != '+') return std::nullopt;
  ErasureCode code{static_cast<uint8_t>(name[0] - '0'), static_cast<uint8_t>(name[2] - '0')};
  return code.data > 1 && code.isValid() ? std::optional(code) : std::nullopt;
}

}  // namespace dfs
