#include "tools/mirror/command/mirror_work.h"

#include "common/host/subprocess.h"
#include "common/program/command_failure.h"
#include "common/text/size_text.h"
#include "common/text/time_text.h"
#include "fuse-client/paths/directory_reader.h"
#include "tools/admin/confirmation.h"
#include "tools/files/diff.h"
#include "tools/mirror/verification.h"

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

const char* activityOf(const MirrorInfo& mirror) {
  if (mirror.demoted) return "demoted";
  if (mirror.updating) return mirror.receiver ? "updating" : "interrupted";
  return mirror.error.empty() ? "idle" : "failed";
}

const char* gapText(GapKind kind) {
  switch (kind) {
    case GapKind::OUTDATED:
      return "the source cannot read its data; the mirror keeps its previous copy";
    case GapKind::MISSING:
      return "its data is lost or unreadable at the source, and the mirror has no copy of it";
    case GapKind::UNAVAILABLE:
      return "its data is on a store that is down";
    default:
      return "its data is lost";
  }
}

std::string settingsText(const MirrorInfo& mirror) {
  auto text =
      "every " + exactDuration(mirror.everySec) + ", keeping " + std::to_string(mirror.keep);
  if (mirror.bytesPerSec == 0) return text;
  return text + ", at most " + sizeText(static_cast<double>(mirror.bytesPerSec)) + "/s";
}

}  // namespace

// --- what a round tells ---

void MirrorWork::accepted() {
  isAccepted_ = true;
  if (std::exchange(startsTimer_, false)) switchTimer(true);
}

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
  if (records.mirror) co_return records;
  auto all = co_await directory_->snapshots();
  auto isPulled = [&all](auto& one) {  // and not held by a promotion
    return one.onHold && mirrorOfBaseName(one.name) &&
           std::ranges::count(all, one.identity, &SnapshotInfo::identity) == 1;
  };
  if (auto base = std::ranges::find_if(all, isPulled); base != all.end()) {
    failCommand(kExitNotFound, operand_.given +
                                   " is not a mirror, but is mirrored: a snapshot was " +
                                   "last pulled at " + localTime(base->created));
  }
  transition(records.mirror, MirrorRequest::SYNC);
  KJ_UNREACHABLE;
}

MirrorTransition MirrorWork::transition(const std::optional<MirrorInfo>& record,
                                        MirrorRequest request, SourceKind source) const {
  return unlessRefused(transitionOf(stateOf(record), request, source), operand_.given);
}

Task<void> MirrorWork::claim() {
  bool isClaimed = co_await copy_->claim(false);
  if (!isClaimed) {
    failCommand(kExitTimeout, operand_.given +
                                  " is being updated by another `dfs mirror`, such as "
                                  "that of its timer; wait for it, or stop it");
  }
}

Task<MirrorTransition> MirrorWork::takeOver(MirrorRequest request) {
  // What would be refused ends no other command; but only the claim keeps the state as it is.
  auto records = co_await open();
  transition(records.mirror, request);
  co_await copy_->claim(true);
  co_return transition(copy_->record(), request);
}

MirrorSettings MirrorWork::withOptions(MirrorSettings settings) const {
  return {options_.everySec.value_or(settings.everySec), options_.keep.value_or(settings.keep),
          options_.bytesPerSec.value_or(settings.bytesPerSec)};
}

Task<void> MirrorWork::seal(MirrorState state) {
  // A former mirror gets its settings back, and loses none of its copies to a default.
  auto snapshots = co_await directory_->snapshots();
  auto copies = std::ranges::count_if(snapshots, isCopyName, &SnapshotInfo::name);
  MirrorSettings usual{kMirrorEverySec,
                       std::clamp<uint32_t>(copies, kMirrorKeep, kScheduleKeepMax)};
  MirrorInfo record;
  record.source = options_.source;
  record.demoted = state == MirrorState::DEMOTED;
  if (record.demoted) usual = formerSettings(snapshots).value_or(usual);
  applySettings(withOptions(usual), record);
  auto evicted = co_await copy_->add(record);
  for (const auto& session : evicted) {
    job_.progress().say("warning: evicted the session of " + session +
                        ", which did not answer. What it had not saved is in no copy; when it "
                        "returns, its log says where it has kept that");
  }
}

Task<void> MirrorWork::changeSettings() {
  auto& record = copy_->record();
  if (!options_.source.empty()) record.source = options_.source;
  applySettings(withOptions(settingsOf(record)), record);
  return copy_->save();
}

MirrorChannel& MirrorWork::connect(const std::string& source) {
  auto& remote = job_.remote();
  earlierBytes_ = bytesReceived();
  connection_.emplace(remote.env().clock, *remote.io().lowLevelProvider, parseSource(source),
                      isOnTerminal());
  return connection_->channel();
}

RoundOptions MirrorWork::roundOptions(const MirrorInfo& record, MirrorRequest request) const {
  auto& source = options_.source.empty() ? record.source : options_.source;
  if (source.empty()) transition(record, MirrorRequest::SYNC, SourceKind::UNREACHED);
  return {.sourcePath = parseSource(source).path,
          .bytesPerSec = options_.bytesPerSec.value_or(record.bytesPerSec),
          .keepsDiverged = options_.yes,
          .restarts = options_.restart,
          .full = options_.full,
          .request = request};
}

uint64_t MirrorWork::bytesReceived() {
  return earlierBytes_ + (connection_ ? connection_->channel().bytesReceived() : 0);
}

Task<void> MirrorWork::runRounds(RoundOptions options) {
  for (;;) {
    auto source = options.newSource ? options.newSource->address : copy_->record().source;
    MirrorRound round(*copy_, connect(source), options, *this);
    KJ_DEFER({
      if (round.transition().action != MirrorAction::ASK_SOURCE) answered_ = round.transition();
      hasAskedToStart_ |= round.hasAskedToStart();
    });
    auto result = co_await round.run();
    gaps_ = round.gaps();
    if (result != RoundResult::BLOCKED && !round.hasResumed()) co_return;
    options.newSource.reset();
    options.full |= result == RoundResult::BLOCKED;
  }
}

Task<void> MirrorWork::update(RoundOptions options) {
  co_await runRounds(kj::mv(options));
  if (answered_.action == MirrorAction::WAIT) {
    co_await report("is read-only, and waits for `dfs mirror promote` at " +
                    copy_->record().source);
    if (answered_.remark != nullptr && !options_.due) job_.progress().say(answered_.remark);
    co_return;
  }
  auto last = co_await copy_->lastCopy();
  auto exceptions = gaps_.empty() ? "" : ", except for " + counted(gaps_.size(), "file", "files");
  co_await report("is up to date as " + last.value().name + exceptions + "; received " +
                  sizeText(static_cast<double>(bytesReceived())));
  reportGaps(gaps_);
}

Task<void> MirrorWork::report(std::string line) {
  if (options_.quiet && !options_.json) co_return;
  auto last = co_await copy_->lastCopy();
  JsonObject record{{"path", operand_.given}, {"snapshot", last ? last->name : ""}};
  record.update(
      {{"dataTime", jsonTime(copy_->record().dataTime)}, {"demoted", copy_->record().demoted}});
  record["receivedBytes"] = bytesReceived();
  co_await job_.report(options_.json, record, operand_.given + " " + line);
}

void MirrorWork::switchTimer(bool on) {
  bool isSwitched = false;
  std::string unit;
  if (!options_.timerPath.empty() && std::filesystem::is_directory("/run/systemd/system")) {
    unit =
        runProgram({"systemd-escape", "--path", "--template=dfs-mirror@.timer", options_.timerPath})
            .lastLine;
    isSwitched = runProgram({"systemctl", on ? "enable" : "disable", "--now", "--", unit}).ok();
  }
  if (!on || options_.quiet) return;
  job_.progress().say(isSwitched ? "the timer " + unit + " updates it from now on"
                                 : "no timer was enabled: have cron run `dfs mirror sync --due " +
                                       operand_.given + "` every minute");
}

Task<void> MirrorWork::warnIfRestored() {
  auto all = co_await directory_->snapshots();
  auto last = std::ranges::find(all, copy_->record().snapshot, &SnapshotInfo::id);
  if (last == all.end() || directory_->isSound(all, last->identity)) co_return;
  job_.progress().say(
      "its last copy is older than a restore of the metadata; `dfs fsck` lists files that have "
      "lost data");
}

void MirrorWork::reportGaps(const MirrorGaps& gaps) {
  for (auto& gap : gaps)
    job_.failed(kExitPartial, operand_.below(gap.path).given + ": " + gapText(gap.kind));
}

Task<void> MirrorWork::refuseGaps() {
  auto gaps = co_await copy_->gapsInLastCopy();
  if (gaps.empty()) co_return;
  for (auto& gap : gaps) differs(operand_.below(gap.path).given, gapText(gap.kind));
  failCommand(kExitUnsafe, "nothing was promoted: the mirror lacks the source's data of " +
                               counted(gaps.size(), "file", "files") +
                               ". Start the stores that are down, or promote it without --planned");
}

// --- verbs ---

Task<std::optional<Spot>> MirrorWork::prepareDirectory() {
  auto& tree = job_.tree();
  auto spot =
      co_await job_.remote().must(tree.locate(operand_.path, LastLink::FOLLOW), operand_.given);
  auto records = co_await tree.vfs().offsite().records(tree.caller());
  if (!records.ok()) failInMirror(operand_.given, records.err());
  if (spot.inode) {
    if (std::ranges::count(records->mirrors, (*spot.inode)->ino, &MirrorInfo::directory) != 0)
      co_return std::nullopt;
    bool isEmpty = co_await job_.remote().must(isEmptyDirectory(tree, *spot.inode), operand_.given);
    if (!isEmpty) {
      failCommand(kExitUnsafe, operand_.given +
                                   " is not empty; name a new directory, or use `dfs "
                                   "mirror demote` to make this one follow the source");
    }
  }
  // Sealing may evict sessions, so a source that can be seen to be wrong is refused first.
  MirrorInfo planned;
  auto options = roundOptions(planned, MirrorRequest::ADD);
  auto answer = co_await greetSource(connect(options_.source), options, MirrorGreeting());
  transition(planned, MirrorRequest::ADD, plainKindOf(answer->root().getWelcome()));
  if (spot.inode) co_return std::nullopt;
  spot.inode = co_await job_.remote().must(tree.makeDirectory(spot, 0700), operand_.given);
  co_return spot;
}

Task<void> MirrorWork::addNew() {
  auto options = roundOptions(copy_->record(), MirrorRequest::ADD);
  auto failure = co_await attempt(kj::Promise<void>(update(options)));
  KJ_IF_MAYBE(e, failure) {
    // The source may hold a snapshot for it although its answer has not arrived.
    auto code = exitCodeOf(*e);
    if (hasAskedToStart_ && (code == kExitUnreachable || code == kExitTimeout)) accepted();
    if (!isAccepted_) co_await copy_->unseal();
    kj::throwFatalException(kj::mv(*e));
  }
}

Task<void> MirrorWork::addAgain() {
  co_await claim();
  auto options = roundOptions(copy_->record(), MirrorRequest::ADD);
  if (copy_->record().source == options_.source) {
    co_await changeSettings();
    accepted();
  } else {
    options.newSource = {options_.source, withOptions(settingsOf(copy_->record()))};
  }
  co_await update(options);
}

Task<void> MirrorWork::sealAndUpdate() {
  auto records = co_await open();
  auto step = transition(records.mirror, MirrorRequest::ADD);
  if (step.action != MirrorAction::SEAL) co_return co_await addAgain();
  co_await seal(*step.next);
  co_await addNew();
}

Task<void> MirrorWork::add() {
  auto made = co_await prepareDirectory();
  startsTimer_ = true;
  auto failure = co_await attempt(kj::Promise<void>(sealAndUpdate()));
  KJ_IF_MAYBE(e, failure) {
    if (made && !isAccepted_) co_await job_.tree().remove(*made);  // unless it is in use by now
    kj::throwFatalException(kj::mv(*e));
  }
}

Task<void> MirrorWork::sync() {
  auto records = co_await open();
  transition(records.mirror, MirrorRequest::SYNC);
  if (!options_.due) {
    co_await claim();
  } else {
    if (!isDue(*records.mirror, records.now)) co_return;
    bool isClaimed = co_await copy_->claim(false);
    if (!isClaimed || !isDue(copy_->record(), copy_->now())) co_return;
    copy_->markScheduled();
  }
  co_await update(roundOptions(copy_->record(), MirrorRequest::SYNC));
}

Task<void> MirrorWork::status() {
  auto records = co_await openMirror();
  auto& mirror = copy_->record() = *records.mirror;
  auto last = co_await copy_->lastCopy();
  auto lagSec = mirror.lagSec(records.now);
  if (options_.json) {
    JsonObject record{{"path", operand_.given}, {"source", mirror.source}};
    record.update({{"state", activityOf(mirror)}, {"snapshot", last ? last->name : ""}});
    record.update({{"dataTime", jsonTime(mirror.dataTime)}, {"lagSec", lagSec}});
    record.update({{"behind", mirror.isBehind(records.now)}, {"everySec", mirror.everySec}});
    record.update({{"keep", mirror.keep}, {"bytesPerSec", mirror.bytesPerSec}});
    record.update({{"triedAt", jsonTime(mirror.triedAt)}, {"error", mirror.error}});
    co_return co_await job_.report(true, record, "");
  }
  std::vector<Cells> rows{
      {"source", mirror.source.empty() ? "none yet" : mirror.source},
      {"state", activityOf(mirror)},
      {"last copy", last ? operand_.below("/.snap/" + last->name).given : "none"},
      {"lag", durationText(lagSec) + (mirror.isBehind(records.now) ? " (behind)" : "")},
      {"updates", settingsText(mirror)}};
  if (mirror.triedAt != Time()) rows.push_back({"last try", localTime(mirror.triedAt)});
  if (!mirror.error.empty()) rows.push_back({"error", mirror.error});
  co_await job_.print(tableText(kj::mv(rows)));
}

Task<void> MirrorWork::verify() {
  auto records = co_await openMirror();
  auto options = roundOptions(*records.mirror, MirrorRequest::SYNC);
  auto& channel = connect(records.mirror->source);
  auto result = co_await verifyMirror(*directory_, channel, options, *this);
  JsonObject record{{"path", operand_.given}, {"snapshot", result.snapshot}};
  record.update({{"entries", result.entries}, {"differences", result.differences}});
  auto copy = operand_.below("/.snap/" + result.snapshot).given;
  if ((result.differences == 0 && !options_.quiet) || options_.json) {
    co_await job_.report(options_.json, record,
                         copy + " equals the source's snapshot: " + entriesText(result.entries));
  }
  if (result.differences != 0) {
    auto advice = result.lostAtSource == 0
                      ? "`dfs mirror sync --full` repairs it"
                      : "first restore or remove the files that the source has lost";
    failCommand(kExitFailed, copy + " differs from the source's snapshot in " +
                                 entriesText(result.differences) + "; " + advice);
  }
}

Task<MirrorTransition> MirrorWork::askBeforePromotion(MirrorRequest request) {
  auto& record = copy_->record();
  if (options_.offline || record.source.empty())
    co_return transition(record, request, SourceKind::UNREACHED);
  auto failure = co_await attempt(kj::Promise<void>(runRounds(roundOptions(record, request))));
  if (failure == nullptr) co_return unlessRefused(answered_, operand_.given);
  auto& why = KJ_ASSERT_NONNULL(failure);
  bool wasUpdating = answered_.action == MirrorAction::UPDATE_AND_UNSEAL;
  if (wasUpdating && record.demoted && exitCodeOf(why) == kExitUnsafe) {
    if (options_.planned) {
      failCommand(kExitUnsafe,
                  "nothing was promoted; promote one side without --planned, and "
                  "then follow it from the other: " +
                      sentenceOfFailure(why));
    }
    job_.progress().say("it cannot follow the demoted source, whose changes are not here");
  } else if (wasUpdating || options_.planned) {
    failCommand(exitCodeOf(why),
                "the last update has failed, so nothing was promoted; try again, or do without "
                "it by --offline: " +
                    sentenceOfFailure(why));
  } else {
    job_.progress().say("the source is not reached: " + sentenceOfFailure(why));
  }
  co_return transition(record, request, SourceKind::UNREACHED);
}

Task<std::string> MirrorWork::describePromoted(MirrorAction action) {
  auto& record = copy_->record();
  if (action == MirrorAction::UPDATE_AND_UNSEAL && copy_->gapsLeft().empty())
    co_return "is writable, and has all that the source had";
  if (std::exchange(record.demoted, false)) co_return "is writable again";
  if (record.knowsDataTime(copy_->now())) {
    co_return "is writable, with the source's data of " + localTime(record.dataTime) + " (" +
        durationText(record.lagSec(copy_->now())) + " ago)";
  }
  auto last = co_await copy_->lastCopy();
  co_return "is writable, with the contents of its snapshot " + last.value_or(SnapshotInfo()).name;
}

Task<void> MirrorWork::promote() {
  auto request = options_.planned ? MirrorRequest::PROMOTE_PLANNED : MirrorRequest::PROMOTE;
  auto step = co_await takeOver(request);
  if (step.action == MirrorAction::ASK_SOURCE) step = co_await askBeforePromotion(request);
  if (options_.planned && step.action == MirrorAction::UPDATE_AND_UNSEAL) co_await refuseGaps();
  if (step.remark != nullptr) job_.progress().say(step.remark);
  auto wayBack = co_await copy_->promote();
  switchTimer(false);
  auto line = co_await describePromoted(step.action);
  co_await report(line);
  co_await warnIfRestored();
  if (wayBack && !options_.quiet) {
    job_.progress().say("the snapshot " + wayBack->name +
                        " is held for the way back; release it if the source is gone for good");
  }
  reportGaps(copy_->gapsLeft());
}

Task<void> MirrorWork::demote() {
  auto records = co_await open();
  auto step = transition(records.mirror, MirrorRequest::DEMOTE);
  bool wasMirror = step.action != MirrorAction::SEAL;
  if (wasMirror) {
    co_await claim();
    co_await changeSettings();
  } else {
    co_await seal(*step.next);
  }
  auto tellSettings = [this]() {
    if (!options_.quiet) job_.progress().say("its updates: " + settingsText(copy_->record()));
  };
  if (copy_->record().source.empty()) {
    co_await report("is read-only; `dfs mirror demote DIR SOURCE` makes it follow another");
    co_return tellSettings();
  }
  auto options = roundOptions(copy_->record(), MirrorRequest::DEMOTE);
  auto failure = co_await attempt(kj::Promise<void>(update(options)));
  KJ_IF_MAYBE(e, failure) {
    if (!wasMirror && copy_->record().demoted && exitCodeOf(*e) == kExitUnsafe) {
      co_await copy_->unseal();
      failCommand(kExitUnsafe, sentenceOfFailure(*e) + ". Nothing was changed");
    }
    job_.progress().say(operand_.given + " is read-only now, but does not follow its source yet");
  }
  tellSettings();
  switchTimer(true);
  KJ_IF_MAYBE(e, failure) kj::throwFatalException(kj::mv(*e));
}

Task<void> MirrorWork::remove() {
  co_await takeOver(MirrorRequest::REMOVE);
  co_await copy_->dissolve();
  switchTimer(false);
  co_await report("is an ordinary directory now; its contents and snapshots stay");
  co_await warnIfRestored();
  co_await releaseAtSource();
  reportGaps(copy_->gapsLeft());
}

Task<void> MirrorWork::releaseAtSource() {
  auto& record = copy_->record();
  if (record.source.empty()) co_return;
  if (!options_.offline) {
    auto options = roundOptions(record, MirrorRequest::REMOVE);
    kj::Promise<void> forgetting = forgetAtSource(connect(record.source), record.id, options);
    auto failure = co_await attempt(kj::mv(forgetting));
    if (failure == nullptr) co_return;
    job_.progress().say("the source is not reached: " +
                        sentenceOfFailure(KJ_ASSERT_NONNULL(failure)));
  }
  job_.progress().say("release and remove its snapshots " + baseSnapshotPrefix(record.id) +
                      "* there");
}

}  // namespace dfs
