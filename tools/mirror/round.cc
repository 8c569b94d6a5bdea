#include "tools/mirror/round.h"

#include "common/posix/file_time.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "fuse-client/vfs/wire_forms.h"

namespace dfs {

Task<kj::Own<IncomingMirrorMessage>> greetSource(MirrorChannel& channel, uint64_t mirror,
                                                 RoundOptions options, std::vector<uint64_t> bases,
                                                 uint64_t pending) {
  OutgoingMirrorMessage message;
  auto hello = message.root().initHello();
  hello.setMirror(mirror);
  hello.setPath(dataOf(options.sourcePath));
  hello.setBases(kj::arrayPtr(bases.data(), bases.size()));
  hello.setPending(pending);
  hello.setBytesPerSec(options.bytesPerSec);
  co_await channel.send(message.root());
  co_return co_await channel.expect(schema::MirrorMessage::WELCOME);
}

Task<void> forgetAtSource(MirrorChannel& channel, uint64_t mirror, RoundOptions options) {
  co_await greetSource(channel, mirror, kj::mv(options));
  OutgoingMirrorMessage message;
  message.root().setForget();
  co_await channel.send(message.root());
  co_await channel.expect(schema::MirrorMessage::END);
}

Task<RoundResult> MirrorRound::run() {
  copy_.record().triedAt = copy_.now();
  auto tried = co_await attempt(kj::Promise<RoundResult>(update()));
  KJ_IF_MAYBE(result, tried.value) co_return *result;
  auto& failure = KJ_ASSERT_NONNULL(tried.failure);
  // If this fails too, the next round does it.
  co_await attempt(kj::Promise<void>(cleanUp(kj::cp(failure))));
  kj::throwFatalException(kj::mv(failure));
}

Task<void> MirrorRound::cleanUp(kj::Exception failure) {
  auto& record = copy_.record();
  record.error = sentenceOfFailure(failure).substr(0, kMirrorTextBytesMax);
  if (applier_ && exitCodeOf(failure) == kExitUnsafe) record.checkpoint.clear();
  co_await copy_.save();
  if (!applier_) co_return co_await copy_.applyRetention();
  bool isAtRest = co_await applier_->settle();
  applier_.reset();
  if (isAtRest) co_await copy_.recover();
}

Task<RoundResult> MirrorRound::update() {
  auto& record = copy_.record();
  co_await copy_.recover();
  auto interrupted = options_.restarts || options_.full ? std::nullopt : copy_.interruptedUpdate();
  std::vector<uint64_t> bases;
  if (!options_.full && (!interrupted || interrupted->base != 0)) bases = co_await copy_.bases();
  auto answer = co_await greetSource(channel_, record.id, options_, bases,
                                     interrupted ? interrupted->identity : 0);
  auto welcome = answer->root().getWelcome();
  sourceIsDemoted_ = welcome.getIsDemoted();
  if (options_.onlyIfDemoted && !sourceIsDemoted_) co_return RoundResult::SOURCE_IS_ACTIVE;
  if (record.demoted && welcome.getIsMirror()) {
    record.error.clear();
    co_await copy_.save();
    co_return RoundResult::SOURCE_IS_MIRROR;
  }

  auto base = welcome.getBase();
  if (!interrupted || !welcome.getHasPending() || interrupted->base != base) {
    interrupted.reset();
    co_await copy_.rollBack();
    auto last = co_await copy_.lastCopy();
    bool isFollowing =
        !record.demoted && last && (base == last->identity || (options_.full && base == 0));
    if (!isFollowing) co_await copy_.follow(base, options_.keepsDiverged, observer_);
  }
  auto begun = co_await start(base, interrupted);
  co_await receiveSteps(begun);
  applier_.reset();
  co_await copy_.commit(begun);

  // The copy is complete whatever follows: the source also cleans up at the next round.
  OutgoingMirrorMessage message;
  message.root().setCommitted();
  co_await channel_.send(message.root());
  co_await attempt(kj::Promise<kj::Own<IncomingMirrorMessage>>(channel_.receive()));
  co_return RoundResult::UPDATED;
}

Task<MirrorUpdate> MirrorRound::start(uint64_t base, std::optional<MirrorUpdate> interrupted) {
  OutgoingMirrorMessage message;
  auto request = message.root().initStart();
  if (interrupted) toWire(interrupted->position, request.initResume());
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

Task<void> MirrorRound::receiveSteps(MirrorUpdate update) {
  auto& directory = copy_.directory();
  std::optional<HeldInode> base;
  if (update.base != 0) {
    auto last = co_await copy_.lastCopy();
    base = co_await directory.enter(last.value());
  }
  applier_.emplace(directory, base, update.identity);
  if (update.base == 0 && !copy_.record().updating) {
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
    } else if (message.isCheckpoint()) {
      co_await applier_->sync();
      update.position = fromWire(message.getCheckpoint());
      co_await copy_.saveCheckpoint(update);
    } else {
      failMalformed("a message is out of order");
    }
  }
  if (copy_.record().updating) co_await applier_->finish();
}

}  // namespace dfs
