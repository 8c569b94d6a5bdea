#include "nameserver/session/leases/writer_reports.h"

namespace dfs {

kj::Promise<std::optional<WriterReports::Report>> WriterReports::ask(InodeId ino) {
  using Result = std::optional<Report>;
  constexpr uint64_t kReportPatienceMs = 1'000;  // only a recall leads to eviction (G5)
  auto writer = leases_.table().holder(ino);
  auto callback = sessions_.callbackOf(writer);
  if (callback == nullptr) return Result();
  auto sequence = leases_.table().sequence(ino);
  auto request = callback->reportRequest();
  request.setIno(ino.value);
  request.setSequence(sequence);
  auto answered = request.send().then([writer, sequence](auto&& answer) -> Result {
    if (!answer.hasReport()) return std::nullopt;
    auto told = answer.getReport();
    Report report{writer, sequence, told.getSize(), told.getAllocated()};
    if (told.hasMtime()) report.mtime = fromWire(told.getMtime());
    report.isStuck = told.getIsStuck();
    return report;
  });
  auto late = clock_.sleep(kReportPatienceMs);
  return answered.catch_([](kj::Exception&&) { return Result(); }).exclusiveJoin(late.then([]() {
    return Result();
  }));
}

kj::Promise<void> WriterReports::pause() {
  return clock_.sleep(kRecallSignMs);
}

bool WriterReports::apply(const Report& report, InodeAttr& committed) {
  if (!leases_.table().isHeld(committed.ino, report.writer, report.sequence)) return false;
  if (report.size != committed.size && (!report.isStuck || report.size > kFileBytesMax))
    return false;
  if (report.mtime) {
    auto written = *report.mtime;
    if (written.nsec >= 1'000'000'000 || farAhead(written, stamper_.now())) return false;
    // As the commit will set them, unless a later one has overtaken the report.
    if (committed.mtimeSet || committed.mtime < written) committed.mtime = written;
    committed.mtimeSet = false;
    committed.ctime = std::max(committed.ctime, committed.mtime);
  }
  committed.size = report.size;
  committed.allocated = report.allocated;
  leases_.versions().moved(committed.ino);  // the caller's pages are older than these writes (V7)
  return true;
}

}  // namespace dfs
