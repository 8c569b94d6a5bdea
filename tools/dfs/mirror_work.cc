#include "tools/dfs/mirror_work.h"

#include "common/program/command_failure.h"
#include "common/text/size_text.h"
#include "common/text/time_text.h"
#include "fuse-client/paths/directory_reader.h"
#include "tools/dfs/confirmation.h"
#include "tools/files/diff.h"
#include "tools/mirror/verification.h"
#include "tools/setup/host.h"

#include <filesystem>

namespace dfs {
namespace {

// After each snapshot the first write to a block costs the source a round trip more.
constexpr uint32_t kMirrorEverySec = 15 * 60;
constexpr uint32_t kMirrorKeep = 96;
constexpr uint32_t kMirrorRetrySec = 5 * 60;

bool isDue(const MirrorInfo& mirror, Time now) {
  if (mirror.source.empty()) return false;
  bool hasSucceeded = mirror.error.empty() && !mirror.updating && !mirror.demoted;
  int64_t pauseSec = hasSucceeded ? mirror.everySec : std::min(mirror.everySec, kMirrorRetrySec);
  return std::abs(now.sec - mirror.triedAt.sec) >= pauseSec;
}

const char* stateOf(const MirrorInfo& mirror) {
  if (mirror.demoted) return "demoted";
  if (mirror.updating) return mirror.receiver ? "updating" : "interrupted";
  return mirror.error.empty() ? "idle" : "failed";
}

std::string settingsText(const MirrorInfo& mirror) {
  auto text =
      "every " + exactDuration(mirror.everySec) + ", keeping " + std::to_string(mirror.keep);
  if (mirror.bytesPerSec == 0) return text;
  return text + ", at most " + sizeText(static_cast<double>(mirror.bytesPerSec)) + "/s";
}

}  // namespace

// --- what a round tells ---

void MirrorWork::progressed(const std::string& path, uint64_t bytes) {
  if (!path.empty()) job_.progress().name(path);
  job_.progress().moved(bytes);
}

kj::Promise<void> MirrorWork::diverged(const PathChange& change) {
  auto line = changeLine(change);
  if (!options_.json) return job_.print(line);
  job_.progress().say(line.substr(0, line.size() - 1));
  return kj::READY_NOW;
}

void MirrorWork::keptDiverged(const SnapshotInfo& snapshot) {
  job_.progress().say("its own contents are kept in the held snapshot " +
                      operand_.below("/.snap/" + snapshot.name).given);
}

void MirrorWork::differs(const std::string& path, const std::string& how) {
  job_.progress().say(path + ": " + how);
}

// --- steps ---

Task<MirrorDirectory::Records> MirrorWork::open() {
  auto inode = co_await job_.findDirectory(operand_);
  directory_.emplace(job_.tree().host(), job_.tree().caller(), inode, operand_.given);
  copy_.emplace(*directory_);
  co_return co_await directory_->records();
}

Task<MirrorDirectory::Records> MirrorWork::openMirror() {
  auto records = co_await open();
  if (!records.mirror)
    failCommand(kExitNotFound, operand_.given + " is not a mirror; `dfs mirror status` lists them");
  co_return records;
}

Task<void> MirrorWork::claim() {
  bool isClaimed = co_await copy_->claim(false);
  if (!isClaimed) {
    failCommand(kExitTimeout, operand_.given +
                                  " is being updated by another `dfs mirror`, such as "
                                  "that of its timer; wait for it, or stop it");
  }
}

Task<void> MirrorWork::sealOrClaim(bool isMirror, bool demoted) {
  if (isMirror) co_await claim();
  auto record = copy_->record();
  if (!options_.source.empty()) record.source = options_.source;
  record.everySec = options_.everySec.value_or(isMirror ? record.everySec : kMirrorEverySec);
  if (!isMirror) {
    // A former mirror loses none of its copies to a default.
    auto snapshots = co_await directory_->snapshots();
    auto copies = std::ranges::count_if(snapshots, isCopyName, &SnapshotInfo::name);
    record.keep = std::clamp<uint32_t>(copies, kMirrorKeep, kScheduleKeepMax);
  }
  record.keep = options_.keep.value_or(record.keep);
  record.bytesPerSec = options_.bytesPerSec.value_or(record.bytesPerSec);
  if (isMirror) {
    copy_->record() = record;
    co_return co_await copy_->save();
  }
  record.demoted = demoted;
  co_await copy_->add(record);
}

SourceAddress MirrorWork::addressOf(const std::string& source) const {
  if (!source.empty()) return parseSource(source);
  failCommand(kExitUsage,
              operand_.given + " has no source yet; name it with `dfs mirror demote DIR SOURCE`");
}

MirrorChannel& MirrorWork::connect(const std::string& source) {
  auto& remote = job_.remote();
  earlierBytes_ = bytesReceived();
  connection_.emplace(remote.env().clock, *remote.io().lowLevelProvider, addressOf(source),
                      isOnTerminal());
  return connection_->channel();
}

RoundOptions MirrorWork::roundOptions(const MirrorInfo& record) const {
  return {.sourcePath = addressOf(record.source).path,
          .bytesPerSec = options_.bytesPerSec.value_or(record.bytesPerSec),
          .keepsDiverged = options_.yes,
          .restarts = options_.restart,
          .full = options_.full};
}

uint64_t MirrorWork::bytesReceived() {
  return earlierBytes_ + (connection_ ? connection_->channel().bytesReceived() : 0);
}

Task<RoundResult> MirrorWork::runRounds(RoundOptions options) {
  for (;;) {
    MirrorRound round(*copy_, connect(copy_->record().source), options, *this);
    KJ_DEFER(sourceWasDemoted_ |= round.sourceIsDemoted());
    auto result = co_await round.run();
    if (!round.hasResumed()) co_return result;
  }
}

Task<void> MirrorWork::update() {
  auto result = co_await runRounds(roundOptions(copy_->record()));
  if (result == RoundResult::SOURCE_IS_MIRROR) {
    co_return co_await report("is read-only, and waits for `dfs mirror promote` at " +
                              copy_->record().source);
  }
  auto last = co_await copy_->lastCopy();
  co_await report("is up to date as " + last.value().name + "; received " +
                  sizeText(static_cast<double>(bytesReceived())));
}

Task<void> MirrorWork::report(std::string line) {
  if (options_.quiet && !options_.json) co_return;
  auto last = co_await copy_->lastCopy();
  auto record = JsonRecord().text("path", operand_.given).text("snapshot", last ? last->name : "");
  record.moment("dataTime", copy_->record().dataTime).flag("demoted", copy_->record().demoted);
  record.number("receivedBytes", bytesReceived());
  co_await job_.report(options_.json, record, operand_.given + " " + line);
}

void MirrorWork::switchTimer(bool on) {
  bool isSwitched = false;
  std::string unit;
  if (!options_.timerPath.empty() && std::filesystem::is_directory("/run/systemd/system")) {
    unit =
        runProgram({"systemd-escape", "--path", "--template=dfs-mirror@.timer", options_.timerPath})
            .lastLine;
    isSwitched = runProgram({"systemctl", on ? "enable" : "disable", "--now", "--", unit}).ok;
  }
  if (!on || options_.quiet) return;
  job_.progress().say(isSwitched ? "the timer " + unit + " updates it from now on"
                                 : "no timer was enabled: have cron run `dfs mirror sync --due " +
                                       operand_.given + "` every minute");
}

// --- verbs ---

Task<void> MirrorWork::createEmpty() {
  auto& tree = job_.tree();
  auto spot =
      co_await job_.remote().must(tree.locate(operand_.path, LastLink::FOLLOW), operand_.given);
  auto records = co_await tree.vfs().offsite().records(tree.caller());
  if (!records.ok()) failInMirror(operand_.given, records.err());
  auto known = std::ranges::find(records->mirrors, spot.inode ? (*spot.inode)->ino : InodeId(),
                                 &MirrorInfo::directory);
  if (known != records->mirrors.end()) {
    if (known->source == options_.source) co_return;
  } else if (spot.inode) {
    DirectoryReader reader(tree, *spot.inode);
    auto entries = co_await job_.remote().must(reader.next(), operand_.given);
    if (!entries.empty()) {
      failCommand(kExitUnsafe, operand_.given +
                                   " is not empty; name a new directory, or use `dfs "
                                   "mirror demote` to make this one follow the source");
    }
  }
  // A mistyped source changes nothing.
  MirrorInfo planned;
  planned.source = options_.source;
  co_await greetSource(connect(planned.source), 0, roundOptions(planned));
  if (!spot.inode) co_await job_.remote().must(tree.makeDirectory(spot, 0700), operand_.given);
}

Task<void> MirrorWork::add() {
  co_await createEmpty();
  auto records = co_await open();
  co_await sealOrClaim(records.mirror.has_value(), false);
  switchTimer(true);
  co_await update();
}

Task<void> MirrorWork::sync() {
  auto records = co_await openMirror();
  if (!options_.due) {
    co_await claim();
  } else {
    if (!isDue(*records.mirror, records.now)) co_return;
    bool isClaimed = co_await copy_->claim(false);
    if (!isClaimed) co_return;
    copy_->markScheduled();
  }
  co_await update();
}

Task<void> MirrorWork::status() {
  auto records = co_await openMirror();
  auto& mirror = copy_->record() = *records.mirror;
  auto last = co_await copy_->lastCopy();
  auto lagSec = mirror.lagSec(records.now);
  if (options_.json) {
    auto record = JsonRecord().text("path", operand_.given).text("source", mirror.source);
    record.text("state", stateOf(mirror)).text("snapshot", last ? last->name : "");
    record.moment("dataTime", mirror.dataTime).number("lagSec", lagSec);
    record.flag("behind", mirror.isBehind(records.now)).number("everySec", mirror.everySec);
    record.number("keep", mirror.keep).number("bytesPerSec", mirror.bytesPerSec);
    record.moment("triedAt", mirror.triedAt).text("error", mirror.error);
    co_return co_await job_.report(true, record, "");
  }
  std::vector<Cells> rows{
      {"source", mirror.source.empty() ? "none yet" : mirror.source},
      {"state", stateOf(mirror)},
      {"last copy", last ? operand_.below("/.snap/" + last->name).given : "none"},
      {"lag", durationText(lagSec) + (mirror.isBehind(records.now) ? " (behind)" : "")},
      {"updates", settingsText(mirror)}};
  if (mirror.triedAt != Time()) rows.push_back({"last try", localTime(mirror.triedAt)});
  if (!mirror.error.empty()) rows.push_back({"error", mirror.error});
  co_await job_.print(tableText(kj::mv(rows)));
}

Task<void> MirrorWork::verify() {
  auto records = co_await openMirror();
  auto& channel = connect(records.mirror->source);
  auto result = co_await verifyMirror(*directory_, channel, roundOptions(*records.mirror), *this);
  auto record = JsonRecord().text("path", operand_.given).text("snapshot", result.snapshot);
  record.number("entries", result.entries).number("differences", result.differences);
  auto copy = operand_.below("/.snap/" + result.snapshot).given;
  if ((result.differences == 0 && !options_.quiet) || options_.json) {
    co_await job_.report(options_.json, record,
                         copy + " equals the source's snapshot: " + entriesText(result.entries));
  }
  if (result.differences != 0) {
    failCommand(kExitFailed, copy + " differs from the source's snapshot in " +
                                 entriesText(result.differences) +
                                 "; `dfs mirror sync --full` copies everything again");
  }
}

Task<bool> MirrorWork::updateIfSourceIsDemoted() {
  auto options = roundOptions(copy_->record());
  options.onlyIfDemoted = true;
  auto tried = co_await attempt(kj::Promise<RoundResult>(runRounds(options)));
  KJ_IF_MAYBE(failure, tried.failure) {
    if (sourceWasDemoted_ || options_.planned) {
      failCommand(exitCodeOf(*failure),
                  "the last update has failed, so nothing was promoted; try again, or do without "
                  "it by --offline: " +
                      sentenceOfFailure(*failure));
    }
    job_.progress().say("the source is not reached: " + sentenceOfFailure(*failure));
    co_return false;
  }
  if (KJ_ASSERT_NONNULL(tried.value) == RoundResult::UPDATED) co_return true;
  if (options_.planned)
    failCommand(kExitUnsafe, "the source is still writable; run `dfs mirror demote` there first");
  job_.progress().say("the source is not demoted: its changes since the last copy are not here");
  co_return false;
}

Task<void> MirrorWork::promote() {
  auto records = co_await openMirror();
  if (!records.mirror->demoted && records.mirror->snapshot == 0)
    failCommand(kExitUnsafe, operand_.given + " has no complete copy yet; `dfs mirror rm` ends it");
  co_await copy_->claim(true);
  auto& record = copy_->record();
  bool wasDemoted = std::exchange(record.demoted, false), isWhole = false;
  if (!wasDemoted && !options_.offline) isWhole = co_await updateIfSourceIsDemoted();
  auto wayBack = co_await copy_->promote();
  switchTimer(false);
  if (wasDemoted) co_return co_await report("is writable again");
  co_await report(isWhole ? "is writable, and has all that the source had"
                          : "is writable, with the source's data of " + localTime(record.dataTime) +
                                " (" + durationText(record.lagSec(copy_->now())) + " ago)");
  if (wayBack && !options_.quiet) {
    job_.progress().say("the snapshot " + wayBack->name +
                        " is held for the way back; release it if the source is gone for good");
  }
}

Task<void> MirrorWork::demote() {
  auto records = co_await open();
  bool wasMirror = records.mirror.has_value();
  co_await sealOrClaim(wasMirror, true);
  if (copy_->record().source.empty())
    co_return co_await report(
        "is read-only; `dfs mirror demote DIR SOURCE` makes it follow another");
  auto failure = co_await attempt(kj::Promise<void>(update()));
  KJ_IF_MAYBE(e, failure) {
    if (!wasMirror && copy_->record().demoted && exitCodeOf(*e) == kExitUnsafe) {
      co_await copy_->unseal();
      failCommand(kExitUnsafe, sentenceOfFailure(*e) + ". Nothing was changed");
    }
    job_.progress().say(operand_.given + " is read-only now, but does not follow its source yet");
  }
  switchTimer(true);
  KJ_IF_MAYBE(e, failure) kj::throwFatalException(kj::mv(*e));
}

Task<void> MirrorWork::remove() {
  co_await openMirror();
  co_await copy_->claim(true);
  co_await copy_->rollBack();
  co_await copy_->recover();
  co_await copy_->unseal();
  switchTimer(false);
  auto& record = copy_->record();
  co_await report("is an ordinary directory now; its contents and snapshots stay");
  if (record.source.empty()) co_return;
  if (!options_.offline) {
    kj::Promise<void> forgetting =
        forgetAtSource(connect(record.source), record.id, roundOptions(record));
    auto failure = co_await attempt(kj::mv(forgetting));
    if (failure == nullptr) co_return;
    job_.progress().say("the source is not reached: " +
                        sentenceOfFailure(KJ_ASSERT_NONNULL(failure)));
  }
  job_.progress().say("release and remove its snapshots " + baseSnapshotPrefix(record.id) +
                      "* there");
}

}  // namespace dfs
