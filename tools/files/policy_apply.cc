// dfs policy apply (J7).
//
// Invariant: the newest metadata backup names no block that this has freed. So it works in rounds:
// unnamed files, the keepers, hold the replaced blocks until a backup has been taken. They bear a
// mark until then, so if the process is killed, the leader keeps them until its next backup.

#include "common/async/background_tasks.h"
#include "common/async/waiting.h"
#include "common/cluster/keeper_mark.h"
#include "common/cluster/space_rule.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/name_text.h"
#include "common/text/size_text.h"
#include "tools/files/leader_calls.h"
#include "tools/files/placement_walk.h"
#include "tools/files/policies.h"
#include "tools/files/refusal.h"
#include "tools/files/spare_room.h"

#include <algorithm>
#include <array>

namespace dfs {
namespace {

constexpr uint64_t kRoundBytesMin = 16U << 20, kRoundBytesMax = uint64_t{256} << 30;
constexpr uint64_t kRoundStepsMax = 1U << 18;  // bounds the keepers' block maps
constexpr uint64_t kFreeSpacePerRound = 4;     // a round takes a quarter of it
constexpr uint64_t kLargeFileBytes = 1U << 20;
constexpr size_t kFilesAtOnce = 32, kLargeFilesAtOnce = 4;
constexpr uint64_t kStartingMs = kSessionLeaseMs + 3'000;
// Until a policy that was just set has chains, and the leases of a killed run are free (S2).
constexpr uint64_t kFreedSpaceMs = 15'000;  // until the space of a round has returned (R4)
constexpr uint64_t kConvertAgainMs = 500;
constexpr uint64_t kStepBytesMax = uint64_t{8} * kBlockBytes;  // of Policies::convert
constexpr size_t kSkippedInJsonMax = 1000;

std::string whyNotConverted(Errno err, bool sparesHistory) {
  if (err == Errno::NO_SPACE && sparesHistory) {
    return "no room under its policy beside the space that is kept for history; other files with "
           "that policy are skipped too. Add a store, or let history expire early with --force";
  }
  switch (err) {
    case Errno::BUSY:
      return "a mount that holds it does not answer";
    case Errno::NO_SPACE:
      return "no room under its policy; other files with that policy are skipped too";
    case Errno::QUOTA:
      return "the quota of the root directory has no room for the old blocks; raise it for a while";
    case Errno::AGAIN:
      return "the stores that have it, or that should take it, are not in service";
    case Errno::IO:
      return "a block cannot be read; see `dfs lost ls`";
    default:
      return errorText(err);
  }
}

class Conversion final : public PlacementWalk {
 public:
  Conversion(Job& job, const FileOptions& options, Operand top, std::set<StoragePolicy> targets)
      : PlacementWalk(job, kj::mv(top)),
        options_(options),
        targets_(kj::mv(targets)),
        leader_(job.remote()) {}

  Task<void> run(HeldInode top, bool sparesHistory);

  uint64_t files = 0, bytes = 0, skippedEntries = 0;
  std::vector<std::string> skippedPaths;  // the first ones

 private:
  struct Slot {  // for one file at a time: appending to a shared keeper would serialize the commits
    bool isTaken = false;
    std::optional<OpenFile> keeper;
    uint64_t bytesLeft = 0;  // of its file, to be converted
  };

  kj::Promise<void> found(HeldInode file, FilePlacement placement, Operand name) override;
  void skipped(const Operand& name, const std::string& reason) override;
  bool isStopped() const override { return failure_ || job_.remote().isInterrupted(); }
  void fail(kj::Exception&& failure);

  // The slot is a member, and outlives these.
  Task<void> start(HeldInode file, FilePlacement placement, Operand name);
  Task<void> convertAndCount(Slot& slot, HeldInode file, FilePlacement placement, Operand name);
  Task<Errno> convertFile(Slot& slot, InodeId file, StoragePolicy policy);
  Task<Outcome<ConversionStep>> convertPiece(Slot& slot, InodeId file, StoragePolicy policy,
                                             uint64_t offset);
  Task<bool> renewLostKeeper(Slot& slot, uint64_t round);  // true: that round has ended

  Task<OpenFile> newKeeper();
  Task<void> unmarkKeepers();
  Task<void> backUp(bool isFirst);
  Task<void> beginRound();
  Task<void> endRound();
  Task<void> nextRound(uint64_t after);
  uint64_t nowMs() const { return job_.remote().env().clock.bootMs(); }

  const FileOptions& options_;
  const std::set<StoragePolicy> targets_;
  LeaderCalls leader_;
  std::set<StoragePolicy> full_;
  std::optional<SpareRoom> spareRoom_;  // none: history may expire, or there is none
  std::array<FifoLock, kLargeFilesAtOnce> largeFileTurns_;
  uint64_t largeFiles_ = 0;
  uint64_t beganMs_ = 0, freedByMs_ = 0;
  bool hasWarned_ = false;
  std::optional<kj::Exception> failure_;  // the first

  FifoLock roundLock_;  // shared to use a keeper, alone to close them
  std::optional<HeldInode> root_;
  std::array<Slot, kFilesAtOnce> slots_;
  Signal slotFreed_;
  uint64_t round_ = 0, roundBytesMax_ = 0, roundBytes_ = 0, roundSteps_ = 0;
  std::set<StoragePolicy> roundPolicies_;  // to which it has moved something
  BackgroundTasks files_{[this](kj::Exception&& e) { fail(kj::mv(e)); }};
};

Task<OpenFile> Conversion::newKeeper() {
  constexpr const char* kWhat = "a temporary file in the root directory";
  auto keeper = co_await job_.remote().must(job_.tree().create(*root_, "", 0600), kWhat);
  // As root: an administrator need not be, and only root may set the mark.
  auto marking = job_.tree().vfs().setxattr(keeper.inode()->ino, kKeeperMark, nullptr,
                                            Vfs::Replace::EITHER, Caller());
  co_await job_.remote().must(kj::mv(marking), kWhat);
  co_return kj::mv(keeper);
}

Task<void> Conversion::unmarkKeepers() {
  kj::Vector<kj::Promise<Errno>> removals;
  for (auto& slot : slots_) {
    if (!slot.keeper) continue;
    removals.add(job_.tree().vfs().removexattr(slot.keeper->inode()->ino, kKeeperMark, Caller()));
  }
  co_await kj::joinPromises(removals.releaseAsArray());  // a failure only delays the space
}

Task<void> Conversion::backUp(bool isFirst) {
  job_.progress().name("taking a metadata backup");
  auto failure = co_await attempt(kj::Promise<void>(leader_.backUp()));
  if (failure == nullptr) co_return;
  auto text = "no metadata backup could be taken: " + sentenceOfFailure(KJ_ASSERT_NONNULL(failure));
  if (isFirst && !options_.force) {
    failCommand(kExitUnsafe,
                text +
                    ". Converted files would be in no backup until the next one; run "
                    "this on a server once `dfs dump --to-stores` works, or use --force");
  }
  text += options_.force ? ". The existing backups lose the converted files"
                         : ". The replaced blocks take space until the next one";
  text += "; run `dfs dump --to-stores` on a server";
  if (!options_.force) failCommand(kExitFailed, text);
  if (!std::exchange(hasWarned_, true)) job_.progress().say("dfs: warning: " + text);
}

Task<void> Conversion::beginRound() {
  auto ofRoot = co_await job_.remote().must(job_.tree().vfs().statfs((*root_)->ino), top_.given);
  auto freeBytes = ofRoot.quota ? ofRoot.bytesFree : UINT64_MAX;  // the keepers count there (Q6)
  for (auto policy : targets_) {
    if (full_.contains(policy)) continue;
    auto plan = co_await planPolicy(job_, (*root_)->ino, policy, top_);
    freeBytes = std::min(freeBytes, plan.after.bytesFree);
  }
  roundBytesMax_ = std::min(options_.roundBytes.value_or(kRoundBytesMax),
                            std::max(kRoundBytesMin, freeBytes / kFreeSpacePerRound));
}

Task<void> Conversion::endRound() {
  KJ_DEFER(for (auto& slot : slots_) slot.keeper.reset());
  // A step that has failed may have replaced blocks too.
  if (std::exchange(roundSteps_, 0) > 0) co_await backUp(false);
  co_await unmarkKeepers();
  roundPolicies_.clear();
  if (std::exchange(roundBytes_, 0) > 0) freedByMs_ = nowMs() + kFreedSpaceMs;
}

Task<void> Conversion::nextRound(uint64_t after) {
  auto alone = co_await roundLock_.alone();
  if (round_ != after || isStopped()) co_return;
  ++round_;
  auto failure = co_await attempt(kj::Promise<void>(endRound()));
  KJ_IF_MAYBE(e, failure) co_return fail(kj::mv(*e));  // before others get the lock
  co_await beginRound();
  if (!options_.quiet && !job_.progress().isShown())
    job_.progress().say(top_.given + ": " + sizeText(static_cast<double>(bytes)) + " converted");
}

Task<Outcome<ConversionStep>> Conversion::convertPiece(Slot& slot, InodeId file,
                                                       StoragePolicy policy, uint64_t offset) {
  auto shared = co_await roundLock_.shared();
  if (isStopped()) co_return Errno::INTR;
  if (!slot.keeper) {
    auto made = co_await newKeeper();
    slot.keeper.emplace(kj::mv(made));
  }
  auto reserved = std::min(slot.bytesLeft, kStepBytesMax);
  if (spareRoom_) {
    bool fits = co_await spareRoom_->reserve(policy, reserved);
    if (!fits) co_return Errno::NO_SPACE;
  }
  ++roundSteps_;
  auto step = co_await job_.remote().answered(
      job_.tree().vfs().policies().convert(file, offset, slot.keeper->handle()));
  if (spareRoom_) spareRoom_->settle(policy, reserved, step.ok() ? step->bytes : reserved);
  if (step.ok() && step->bytes > 0) {
    slot.bytesLeft -= std::min(slot.bytesLeft, step->bytes);
    roundPolicies_.insert(policy);
    roundBytes_ += step->bytes;
    bytes += step->bytes;
    job_.progress().moved(step->bytes);
  }
  co_return step;
}

Task<bool> Conversion::renewLostKeeper(Slot& slot, uint64_t round) {
  auto shared = co_await roundLock_.shared();
  if (isStopped() || round_ != round) co_return true;
  auto err = co_await job_.remote().answered(slot.keeper->sync());
  if (err == Errno::OK) co_return false;
  shared = nullptr;
  co_await nextRound(round);
  co_return true;
}

Task<Errno> Conversion::convertFile(Slot& slot, InodeId file, StoragePolicy policy) {
  std::optional<uint64_t> roomByMs;  // while it lacks room
  for (std::optional<uint64_t> offset = 0; offset;) {
    if (full_.contains(policy)) co_return Errno::NO_SPACE;
    auto round = round_;
    auto step = co_await convertPiece(slot, file, policy, *offset);
    auto err = step.err();
    if (err == Errno::OK) {
      offset = step->next;
      roomByMs.reset();
      if (roundBytes_ >= roundBytesMax_ || roundSteps_ >= kRoundStepsMax)
        co_await nextRound(round_);
      continue;
    }
    if (isStopped()) co_return Errno::INTR;
    if (err == Errno::IO || err == Errno::STALE) {
      bool isRenewed = co_await renewLostKeeper(slot, round);
      if (!isRenewed) co_return err;
    } else if (err == Errno::NO_SPACE || err == Errno::QUOTA) {
      // The keepers may hold the room. Progress under other policies must not keep this waiting.
      if (!roomByMs || roundPolicies_.contains(policy)) {
        if (roundBytes_ > 0) co_await nextRound(round_);
        roomByMs = freedByMs_;
      }
      if (nowMs() >= *roomByMs) co_return err;
    } else if ((err != Errno::AGAIN && err != Errno::BUSY) || nowMs() >= beganMs_ + kStartingMs) {
      co_return err;
    }
    co_await job_.remote().env().clock.sleep(kConvertAgainMs);
  }
  co_return Errno::OK;
}

Task<void> Conversion::convertAndCount(Slot& slot, HeldInode file, FilePlacement placement,
                                       Operand name) {
  slot.isTaken = true;
  KJ_DEFER(slot.isTaken = false; slotFreed_.wake());
  kj::Own<FifoLock::Hold> turn;
  if (placement.misplacedBytes > kLargeFileBytes)
    turn = co_await largeFileTurns_[largeFiles_++ % kLargeFilesAtOnce].alone();
  job_.progress().name(name.given);
  slot.bytesLeft = placement.misplacedBytes;
  auto err = co_await convertFile(slot, file->ino, placement.policy);
  if (err == Errno::INTR || hasVanished(err)) co_return;
  if (err == Errno::OK) {
    ++files;
    job_.succeeded();
    job_.progress().entryDone();
    if (options_.verbose) job_.progress().say("converted " + name.given);
  } else if (err == Errno::NO_SPACE && !full_.insert(placement.policy).second) {
    ++skippedEntries;  // there may be millions
  } else {
    skipped(name, whyNotConverted(err, spareRoom_.has_value()));
  }
}

Task<void> Conversion::start(HeldInode file, FilePlacement placement, Operand name) {
  // The walk goes on meanwhile, or a tree of small directories would be converted file by file.
  while (!isStopped()) {
    auto* slot = std::ranges::find(slots_, false, &Slot::isTaken);
    if (slot != slots_.end()) co_return files_.add(convertAndCount(*slot, file, placement, name));
    co_await slotFreed_.next();
  }
}

kj::Promise<void> Conversion::found(HeldInode file, FilePlacement placement, Operand name) {
  if (placement.misplacedBytes == 0) return kj::READY_NOW;
  return start(kj::mv(file), placement, kj::mv(name));
}

void Conversion::fail(kj::Exception&& failure) {
  if (!failure_) failure_.emplace(kj::mv(failure));
}

void Conversion::skipped(const Operand& name, const std::string& reason) {
  ++skippedEntries;
  if (skippedPaths.size() < kSkippedInJsonMax) skippedPaths.push_back(name.given);
  job_.failed(kExitPartial, name.given + ": skipped: " + reason);
}

Task<void> Conversion::run(HeldInode top, bool sparesHistory) {
  co_await backUp(true);  // better to learn now that it cannot be done
  root_ = co_await job_.remote().must(job_.tree().find("/"), top_.given);
  if (sparesHistory) spareRoom_.emplace(job_, (*root_)->ino, top_);
  co_await beginRound();
  beganMs_ = nowMs();
  job_.remote().deferInterrupts();
  auto failure = co_await attempt(kj::Promise<void>(through(kj::mv(top))));
  KJ_IF_MAYBE(e, failure) fail(kj::mv(*e));
  co_await files_.onEmpty();
  co_await job_.tolerate(endRound());
  if (failure_) kj::throwFatalException(kj::mv(*failure_));
}

std::string conversionPlan(const Operand& operand, const PlacementSurvey& survey) {
  auto text = shown(operand.given) + ": " + survey.misplacedText() + " to convert";
  if (survey.underReplicatedBytes > 0) {
    text += ", " + sizeText(static_cast<double>(survey.underReplicatedBytes)) +
            " of it with too few replicas";
  }
  return text +
         "\n  Snapshots and old versions keep the old blocks, which then take space of their own."
         "\n  Copies that share blocks stop sharing them."
         "\n  Older metadata backups lose these files; new ones are taken along the way.\n";
}

Task<std::string> historyPlan(Job& job, InodeId top, Operand operand, const PlacementSurvey& survey,
                              bool isForced) {
  // The survey outlives this. The space of the old blocks is left out, since history may keep them.
  uint64_t lacking = 0;
  for (auto policy : survey.unmet) {
    auto plan = co_await planPolicy(job, top, policy, operand);
    auto needed = survey.bytes + plan.after.bytes / kBackgroundShare;
    lacking = std::max(lacking, needed - std::min(needed, plan.after.bytesFree));
  }
  auto loss = "up to " + sizeText(static_cast<double>(lacking)) + " of history expires early.\n";
  if (isForced && lacking != 0) co_return "  Space may run short, and then " + loss;
  if (isForced) co_return "  History expires early only if other writes take the free space.\n";
  if (lacking == 0) co_return "  No history expires for it.\n";
  co_return "  No history expires for it, so it may stop early. With --force, " + loss;
}

}  // namespace

Task<void> applyPolicies(Job& job, const FileOptions& options, Operand operand) {
  job.tree().followOnlyTrustedLinks();  // an administrator need not be root
  auto top = co_await job.findDirectory(operand, kToRead | kToSearch);
  co_await requireAdministrator(job, operand, "convert files");
  job.progress().name("examining " + operand.given);
  PlacementSurvey survey(job, operand);
  co_await survey.through(top);
  bool converts = survey.files > 0 && (options.yes || options.confirm != nullptr);
  if (survey.files > 0 && !converts) job.endsAsPlan();
  auto space = co_await job.remote().must(job.tree().vfs().statfs(), operand.given);
  bool hasHistory = space.bytesPast != 0;
  if (!options.json) {
    auto text = conversionPlan(operand, survey);
    if (hasHistory) {
      auto history = co_await historyPlan(job, top->ino, operand, survey, options.force);
      text += history;
    }
    if (survey.files == 0) text = shown(operand.given) + ": nothing to convert\n";
    co_await job.print(text);
  }
  if (converts && !options.yes) co_await askUser(job, options, "Convert them?");

  Conversion conversion(job, options, operand, survey.unmet);
  if (converts) {
    job.progress().expect(survey.bytes);
    co_await conversion.run(top, hasHistory && !options.force);
  } else if (survey.unseen > 0) {
    job.failed(kExitPartial, survey.unseenText());
  }
  if (!converts && !options.json) co_return;
  JsonObject record{{"path", operand.given}, {"files", survey.files}};
  record.update({{"bytes", survey.bytes}, {"underReplicatedBytes", survey.underReplicatedBytes}});
  record.update({{"convertedFiles", conversion.files}, {"convertedBytes", conversion.bytes}});
  record["skipped"] = conversion.skippedEntries;
  record["skippedPaths"] = conversion.skippedPaths;
  auto text = operand.given + ": " + counted(conversion.files, "file", "files") + " (" +
              sizeText(static_cast<double>(conversion.bytes)) + ") converted";
  if (conversion.skippedEntries > 0)
    text += ", " + std::to_string(conversion.skippedEntries) + " skipped";
  if (conversion.skippedEntries > 0 || job.remote().isInterrupted())
    text += "; run this again to go on";
  co_await job.report(options.json, record, text);
}

}  // namespace dfs
