#include "tools/mirror/round.h"

#include "common/posix/file_time.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "fuse-client/vfs/wire_forms.h"
#include "tools/mirror/comparison.h"
#include "tools/mirror/gap_filler.h"

namespace dfs {

namespace {

using SourceContents = schema::MirrorMessage::Welcome::Contents;

uint64_t commonOf(schema::MirrorMessage::Welcome::Reader welcome) {
  return welcome.getBase() != 0 ? welcome.getBase() : welcome.getCommon();
}

}  // namespace

SourceKind plainKindOf(schema::MirrorMessage::Welcome::Reader welcome) {
  if (!welcome.getIsMirror()) return SourceKind::WRITABLE;
  if (welcome.getIsDemoted()) return SourceKind::DEMOTED;
  return welcome.getContents() == SourceContents::NONE ? SourceKind::EMPTY : SourceKind::MIRROR;
}

Task<kj::Own<IncomingMirrorMessage>> greetSource(MirrorChannel& channel, RoundOptions options,
                                                 MirrorGreeting greeting) {
  auto& offer = greeting.offer;
  OutgoingMirrorMessage message;
  auto hello = message.root().initHello();
  hello.setMirror(greeting.mirror);
  hello.setPath(dataOf(options.sourcePath));
  hello.setBases(kj::arrayPtr(offer.bases.data(), offer.bases.size()));
  if (!offer.snapshots.empty())
    hello.setSnapshots(kj::arrayPtr(offer.snapshots.data(), offer.snapshots.size()));
  hello.setPending(greeting.pending);
  hello.setIsDemoted(greeting.isDemoted);
  hello.setBytesPerSec(options.bytesPerSec);
  co_await channel.send(message.root());
  co_return co_await channel.expect(schema::MirrorMessage::WELCOME);
}

Task<void> forgetAtSource(MirrorChannel& channel, uint64_t mirror, RoundOptions options) {
  MirrorGreeting greeting{mirror};
  co_await greetSource(channel, kj::mv(options), greeting);
  OutgoingMirrorMessage message;
  message.root().setForget();
  co_await channel.send(message.root());
  co_await channel.expect(schema::MirrorMessage::END);
}

Task<RoundResult> MirrorRound::run() {
  copy_.record().triedAt = copy_.now();
  auto tried = co_await attempt(kj::Promise<RoundResult>(converse()));
  KJ_IF_MAYBE(result, tried.value) co_return *result;
  auto& failure = KJ_ASSERT_NONNULL(tried.failure);
  // If this fails too, the next round does it.
  co_await attempt(kj::Promise<void>(cleanUp(kj::cp(failure))));
  kj::throwFatalException(kj::mv(failure));
}

Task<void> MirrorRound::cleanUp(kj::Exception failure) {
  if (options_.newSource) co_return;  // the record is still about the former one
  auto& record = copy_.record();
  record.error = sentenceOfFailure(failure).substr(0, kMirrorTextBytesMax);
  if (applier_ && exitCodeOf(failure) == kExitUnsafe) record.checkpoint.clear();
  co_await copy_.save();
  if (!applier_) co_return co_await copy_.applyRetention();
  bool isAtRest = co_await applier_->settle();
  applier_.reset();
  if (isAtRest) co_await copy_.recover();
}

Task<RoundResult> MirrorRound::converse() {
  auto& record = copy_.record();
  bool hasBase = co_await copy_.recover();
  auto interrupted = options_.restarts || options_.full ? std::nullopt : copy_.interruptedUpdate();
  MirrorGreeting greeting{record.id, {}, interrupted ? interrupted->identity : 0, record.demoted};
  greeting.offer = co_await copy_.offer();
  if (!hasBase || options_.full || (interrupted && interrupted->base == 0))
    greeting.offer.bases.clear();
  auto answer = co_await greetSource(channel_, options_, greeting);
  auto welcome = answer->root().getWelcome();
  if (welcome.getBase() != 0 && std::ranges::count(greeting.offer.bases, welcome.getBase()) == 0)
    failMalformed("it names a snapshot that was not offered");
  if (interrupted && (!welcome.getHasPending() || interrupted->base != welcome.getBase()))
    interrupted.reset();

  auto kind = co_await kindOfSource(welcome, greeting.offer.snapshots);
  transition_ = transitionOf(stateOf(record), options_.request, kind);
  auto action = transition_.action;
  if (action == MirrorAction::UPDATE || action == MirrorAction::UPDATE_AND_UNSEAL)
    co_return co_await update(welcome, interrupted);
  // A promotion that is refused is no failure of the mirror.
  if (options_.request != MirrorRequest::PROMOTE_PLANNED)
    unlessRefused(transition_, copy_.directory().label());
  if (action == MirrorAction::WAIT) {
    record.error.clear();
    co_await accept();
    co_await copy_.save();
  }
  co_return RoundResult::SKIPPED;
}

Task<SourceKind> MirrorRound::kindOfSource(Welcome welcome, std::vector<uint64_t> offered) {
  auto kind = plainKindOf(welcome);
  if (!copy_.record().demoted) co_return kind;
  // A mirror of this directory may have pulled a snapshot since the greeting.
  auto sameAs = welcome.getSameAs();
  auto present = co_await copy_.offer();
  bool isKnown =
      std::ranges::count(offered, sameAs) + std::ranges::count(present.snapshots, sameAs) != 0;
  if (isKnown && kind != SourceKind::WRITABLE) {
    bool mayLackIt = co_await copy_.hasSetAsideSince(sameAs);
    if (!mayLackIt) co_return SourceKind::CONTAINED;
  }
  if (kind != SourceKind::MIRROR) co_return kind;
  bool hasMovedOn = commonOf(welcome) != 0 && !isKnown;
  co_return hasMovedOn || options_.keepsDiverged ? kind : SourceKind::UNRELATED;
}

Task<bool> MirrorRound::checkDivergence(Welcome welcome) {
  auto common = commonOf(welcome);
  bool replacesCopy = options_.full && !copy_.record().demoted && copy_.record().snapshot != 0;
  bool diverged = co_await copy_.hasDiverged(common, welcome.getBase() != 0, observer_);
  if (!diverged || options_.keepsDiverged || replacesCopy) co_return diverged;
  failCommand(kExitUnsafe,
              copy_.directory().label() +
                  (common != 0 ? " has changes that the source lacks"
                               : " has no snapshot in common with the source") +
                  "; `demote` or `sync` with --yes keeps its contents in a snapshot, and follows "
                  "the source");
}

Task<RoundResult> MirrorRound::update(Welcome welcome, std::optional<MirrorUpdate> interrupted) {
  auto base = welcome.getBase(), common = commonOf(welcome);
  bool diverged = false;
  if (!interrupted) diverged = co_await checkDivergence(welcome);
  auto begun = co_await start(base, interrupted);
  co_await accept();
  if (diverged) co_await copy_.keepDiverged(observer_);
  if (!interrupted) {
    bool isReady = co_await copy_.follow(common, base != 0);
    if (!isReady) co_return RoundResult::BLOCKED;
  }
  begun = co_await receiveSteps(begun);
  begun = co_await fillGaps(begun);
  applier_.reset();
  co_await copy_.commit(begun, gaps_);
  if (base != common) co_await copy_.releaseFormerBase(common);
  co_await confirm();
  co_return RoundResult::UPDATED;
}

Task<void> MirrorRound::accept() {
  if (auto source = std::exchange(options_.newSource, std::nullopt)) {
    copy_.record().source = source->address;
    applySettings(source->settings, copy_.record());
    co_await copy_.save();
  }
  observer_.accepted();
}

Task<void> MirrorRound::confirm() {
  OutgoingMirrorMessage message;
  message.root().setCommitted();
  co_await channel_.send(message.root());
  kj::Promise<kj::Own<IncomingMirrorMessage>> answer = channel_.expect(schema::MirrorMessage::END);
  if (transition_.action == MirrorAction::UPDATE_AND_UNSEAL) {
    co_await kj::mv(answer);
  } else {
    // The copy is complete whatever follows: the source also cleans up at the next round.
    co_await attempt(kj::mv(answer));
  }
}

Task<MirrorUpdate> MirrorRound::start(uint64_t base, std::optional<MirrorUpdate> interrupted) {
  OutgoingMirrorMessage message;
  auto request = message.root().initStart();
  if (interrupted) toWire(interrupted->position, request.initResume());
  request.setCompares(base == 0 && stateOf(copy_.record()) != MirrorState::EMPTY);
  request.setNeedsDemoted(transition_.action == MirrorAction::UPDATE_AND_UNSEAL);
  request.setSkipsLost(true);
  hasAskedToStart_ = true;
  co_await channel_.send(message.root());
  auto answer = co_await channel_.expect(schema::MirrorMessage::BEGIN);
  auto begin = answer->root().getBegin();
  auto identity = begin.getIdentity();
  if (identity == 0 || identity == base || (interrupted && interrupted->identity != identity))
    failMalformed("it begins with the wrong snapshot");
  observer_.expects(begin.getBytes());
  hasResumed_ = interrupted.has_value();
  if (interrupted) co_return *interrupted;
  // A new copy supersedes an older one of the same identity.
  auto own = co_await copy_.directory().snapshots();
  if (withIdentity(own, identity)) failMalformed("it begins with a snapshot that is here already");
  auto nowMs = nanosOf(copy_.now()) / 1'000'000;
  auto takenMs = nowMs - std::min(nowMs, begin.getAgeMs());
  co_return MirrorUpdate{base, identity, timeOfNanos(takenMs * 1'000'000), {}};
}

Task<MirrorUpdate> MirrorRound::receiveSteps(MirrorUpdate update) {
  auto& directory = copy_.directory();
  auto last = co_await copy_.lastCopy();
  std::optional<HeldInode> top;
  if (last) top = co_await directory.enter(*last);
  applier_.emplace(directory, update.base != 0 ? top : std::nullopt, update.identity);
  if (update.base == 0 && top) applier_->replace(*top);
  if (top) applier_->keepPreviousFrom(*top);
  if (hasResumed_) applier_->resume();
  MirrorAnswerer answerer(directory, top, update.identity);
  if (update.base == 0 && !hasResumed_) {
    co_await copy_.beginUpdate();
    co_await applier_->clear();
  }
  for (;;) {
    auto before = channel_.bytesReceived();
    auto received = co_await channel_.receive();
    observer_.progressed(applier_->currentPath(), channel_.bytesReceived() - before);
    auto message = received->root();
    if (message.isEnd()) break;
    co_await copy_.beginUpdate();
    if (message.isStep()) {
      co_await applier_->apply(message.getStep());
    } else if (message.isQuestion() && update.base == 0) {
      auto answer = co_await answerer.answer(message.getQuestion());
      co_await channel_.send(answer.root());
    } else if (message.isCheckpoint()) {
      co_await applier_->sync();
      update.position = fromWire(message.getCheckpoint());
      co_await copy_.saveCheckpoint(update);
    } else {
      failMalformed("a message is out of order");
    }
  }
  if (copy_.record().updating) co_await applier_->finish();
  co_return update;
}

Task<MirrorUpdate> MirrorRound::fillGaps(MirrorUpdate update) {
  auto& directory = copy_.directory();
  auto last = co_await copy_.lastCopy();
  bool mayHaveMarks =
      hasResumed_ || applier_->hasMarkedFiles() || (last && isPartialName(last->name));
  auto gaps = co_await findGaps(directory, directory.inode(), mayHaveMarks);
  GapFiller filler(directory, channel_, observer_, update.identity);
  std::erase_if(gaps, [&filler](auto& gap) {
    return gap.kind == GapKind::UNAVAILABLE || filler.isParked(gap);
  });
  // An interrupted run may have left its parking directory.
  if (gaps.empty() && !hasResumed_) co_return update;
  co_await copy_.beginUpdate();
  co_await copy_.saveCheckpoint(update);
  co_await filler.fetch(gaps);
  update.isResumable = gaps.empty();  // the steps would no longer fit the tree
  if (!update.isResumable) co_await copy_.saveCheckpoint(update);
  gaps_ = co_await filler.install(kj::mv(gaps));
  co_return update;
}

}  // namespace dfs
