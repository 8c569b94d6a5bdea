#include "common/base/offsite.h"

#include <charconv>

namespace dfs {
namespace {

constexpr uint64_t kIntervalsUntilBehind = 3;
constexpr uint64_t kTimerPeriodSec = 60;  // a round begins up to this much after it is due
constexpr uint64_t kClockSkewSecMax = 60;  // between name servers
constexpr std::string_view kBasePrefix = "mirror-to-";

uint64_t secondsBetween(Time earlier, Time later) {
  return later > earlier ? static_cast<uint64_t>(later.sec) - static_cast<uint64_t>(earlier.sec)
                         : 0;
}

bool liesAhead(Time time, Time now) {
  return secondsBetween(now, time) > kClockSkewSecMax;
}

uint64_t secondsSince(Time success, Time start, Time now) {
  // What a wrong clock has dated ahead must not pass for fresh.
  auto time = success == Time() || liesAhead(success, now) ? start : success;
  return liesAhead(time, now) ? secondsBetween(now, time) : secondsBetween(time, now);
}

std::string stringFrom(capnp::Data::Reader data) {
  return {data.begin(), data.end()};
}

capnp::Data::Reader dataFrom(const std::string& text) {
  return kj::arrayPtr(text.data(), text.size()).asBytes();
}

}  // namespace

bool MirrorInfo::knowsDataTime(Time now) const {
  return dataTime != Time() && !liesAhead(dataTime, now);
}

uint64_t MirrorInfo::lagSec(Time now) const {
  return secondsSince(dataTime, since, now);
}

bool MirrorInfo::isBehind(Time now) const {
  return lagSec(now) > kIntervalsUntilBehind * everySec + kTimerPeriodSec;
}

uint64_t BackupJob::ageSec(Time now) const {
  return secondsSince(succeededAt, since, now);
}

std::string baseSnapshotPrefix(uint64_t mirror) {
  return std::string(kBasePrefix) + kj::str(kj::hex(mirror)).cStr() + "-";
}

std::optional<uint64_t> mirrorOfBaseName(const std::string& name) {
  if (!name.starts_with(kBasePrefix)) return std::nullopt;
  uint64_t mirror = 0;
  auto [end, error] =
      std::from_chars(name.data() + kBasePrefix.size(), name.data() + name.size(), mirror, 16);
  return error == std::errc() && *end == '-' ? std::optional(mirror) : std::nullopt;
}

MirrorInfo fromWire(schema::Mirror::Reader from) {
  return {.directory = InodeId(from.getDirectory()),
          .id = from.getId(),
          .source = stringFrom(from.getSource()),
          .everySec = from.getEverySec(),
          .keep = from.getKeep(),
          .bytesPerSec = from.getBytesPerSec(),
          .since = fromWire(from.getSince()),
          .demoted = from.getDemoted(),
          .updating = from.getUpdating(),
          .snapshot = from.getSnapshot(),
          .dataTime = fromWire(from.getDataTime()),
          .triedAt = fromWire(from.getTriedAt()),
          .error = stringFrom(from.getError()),
          .checkpoint = stringFrom(from.getCheckpoint()),
          .receiver = SessionId(from.getReceiver())};
}

void toWire(const MirrorInfo& mirror, schema::Mirror::Builder to) {
  to.setDirectory(mirror.directory.value);
  to.setId(mirror.id);
  to.setSource(dataFrom(mirror.source));
  to.setEverySec(mirror.everySec);
  to.setKeep(mirror.keep);
  to.setBytesPerSec(mirror.bytesPerSec);
  toWire(mirror.since, to.initSince());
  to.setDemoted(mirror.demoted);
  to.setUpdating(mirror.updating);
  to.setSnapshot(mirror.snapshot);
  toWire(mirror.dataTime, to.initDataTime());
  toWire(mirror.triedAt, to.initTriedAt());
  to.setError(dataFrom(mirror.error));
  to.setCheckpoint(dataFrom(mirror.checkpoint));
  to.setReceiver(mirror.receiver.value);
}

BackupJob fromWire(schema::BackupJob::Reader from) {
  return {.directory = InodeId(from.getDirectory()),
          .name = stringFrom(from.getName()),
          .overdueSec = from.getOverdueSec(),
          .since = fromWire(from.getSince()),
          .succeededAt = fromWire(from.getSucceededAt()),
          .exitCode = from.getExitCode()};
}

void toWire(const BackupJob& job, schema::BackupJob::Builder to) {
  to.setDirectory(job.directory.value);
  to.setName(dataFrom(job.name));
  to.setOverdueSec(job.overdueSec);
  toWire(job.since, to.initSince());
  toWire(job.succeededAt, to.initSucceededAt());
  to.setExitCode(job.exitCode);
}

}  // namespace dfs
