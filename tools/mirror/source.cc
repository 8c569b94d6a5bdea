#include "tools/mirror/source.h"

#include "common/posix/file_time.h"
#include "common/posix/touched.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/split.h"
#include "tools/mirror/states.h"
#include "tools/mirror/verification.h"

namespace dfs {
namespace {

class MirrorSource {
  using Contents = schema::MirrorMessage::Welcome::Contents;

 public:
  MirrorSource(MirrorDirectory& directory, MirrorChannel& channel, StepOptions options)
      : directory_(directory), channel_(channel), options_(options) {}

  Task<void> serve() {
    co_await welcome();
    auto request = co_await channel_.receive();
    auto message = request->root();
    if (message.isStart()) {
      co_await update(message.getStart());
    } else if (message.isVerify() && base_) {
      kj::Promise<void> sending = sendEntries(directory_, *base_, channel_);
      co_await sending.exclusiveJoin(watchReceiver());
    } else if (message.isForget()) {
      co_await directory_.removeBases(existing_, mirror_);
    } else {
      failMalformed("a message is out of order");
    }
    co_await sendEnd();
  }

 private:
  Task<void> welcome() {
    auto request = co_await channel_.expect(schema::MirrorMessage::HELLO);
    auto hello = request->root().getHello();
    if (split(textOf(hello.getPath()), '/') != split(directory_.label(), '/'))
      failCommand(kExitDenied, "this key serves only " + directory_.label());
    channel_.limit(hello.getBytesPerSec());
    mirror_ = hello.getMirror();
    auto records = co_await directory_.records();
    own_ = records.mirror;
    existing_ = co_await directory_.snapshots();
    chooseBase(hello);
    pending_ = withIdentity(existing_, hello.getPending());
    auto sameAs = co_await identityOfContents(hello.getIsDemoted());

    OutgoingMirrorMessage message;
    auto answer = message.root().initWelcome();
    answer.setBase(base_ ? base_->identity : 0);
    answer.setCommon(common_ ? common_->identity : 0);
    answer.setContents(hasNoCopy() ? Contents::NONE : Contents::SOME);
    answer.setSameAs(sameAs);
    answer.setFetches(true);
    answer.setHasPending(pending_.has_value());
    answer.setIsMirror(own_.has_value());
    answer.setIsDemoted(stateOf(own_) == MirrorState::DEMOTED);
    co_await channel_.send(message.root());
  }

  void chooseBase(schema::MirrorMessage::Hello::Reader hello) {
    // A partial copy differs from the snapshot whose identity it has.
    auto complete = existing_;
    std::erase_if(complete, [](auto& one) { return isPartialName(one.name); });
    for (auto identity : hello.hasSnapshots() ? hello.getSnapshots() : hello.getBases()) {
      if (!common_) common_ = withIdentity(complete, identity);
    }
    if (!common_ || (hello.hasSnapshots() && !directory_.isSound(existing_, common_->identity)))
      return;
    for (auto identity : hello.getBases()) {
      if (identity == common_->identity) base_ = common_;
    }
  }

  std::optional<SnapshotInfo> lastCopy() const {
    // An update may have replaced the recorded one before the snapshots were listed.
    auto last = std::ranges::find(existing_, own_->snapshot, &SnapshotInfo::id);
    if (last == existing_.end())
      last = std::ranges::find_if(existing_, isCopyName, &SnapshotInfo::name);
    return own_->snapshot == 0 || last == existing_.end() ? std::nullopt : std::optional(*last);
  }

  bool hasNoCopy() const {
    // Its empty or diverged tree would pass for the contents of its own source.
    return own_ && !own_->demoted && !isSharedName(lastCopy().value_or(SnapshotInfo()).name);
  }

  Task<uint64_t> identityOfContents(bool comparesDemoted) {
    if (own_ && !own_->demoted) co_return lastCopy().value_or(SnapshotInfo()).identity;
    if (!own_ || !common_ || !comparesDemoted) co_return 0;
    auto probe = co_await directory_.take(kProbeName);
    auto ignore = [](const PathChange&) -> kj::Promise<void> { return kj::READY_NOW; };
    bool differs = co_await directory_.differ(*common_, probe, ignore);
    co_await directory_.remove(probe);
    co_return differs ? 0 : common_->identity;
  }

  Task<SnapshotInfo> begin(bool resumes) {
    if (resumes && !pending_) failMalformed("it continues an unknown update");
    std::vector<uint64_t> needed{common_ ? common_->id : 0, resumes ? pending_->id : 0};
    auto records = co_await directory_.records();
    if (!resumes && (hasNoCopy() || stateOf(records.mirror) == MirrorState::EMPTY))
      failCommand(kExitFailed, directory_.label() + " is a mirror that has no complete copy yet");
    co_await directory_.removeBases(existing_, mirror_, needed);
    if (!resumes) {
      auto name = baseSnapshotName(mirror_, records.now, formerSettings(existing_));
      pending_ = co_await directory_.takeHeld(name);
    }
    auto taken = std::min(pending_->created, records.now);
    uint64_t ageMs = (nanosOf(records.now) - nanosOf(taken)) / 1'000'000;
    // A mirror's data is older than its snapshot.
    if (records.mirror && !records.mirror->demoted)
      ageMs = std::max(ageMs, records.mirror->lagSec(records.now) * 1000);

    OutgoingMirrorMessage message;
    auto told = message.root().initBegin();
    told.setIdentity(pending_->identity);
    told.setAgeMs(ageMs);
    if (!base_ && !resumes) told.setBytes(pending_->size.bytes);
    co_await channel_.send(message.root());
    co_return *pending_;
  }

  Task<void> update(schema::MirrorMessage::Start::Reader start) {
    auto target = co_await begin(start.hasResume());
    MirrorAsker asker(channel_, target.identity);
    auto options = options_;
    if (start.getCompares() && !base_) options.asker = &asker;
    options.skipsLost = start.getSkipsLost();
    StepSender sender(directory_, directory_.scope(base_ ? base_->id : 0, target.id), options,
                      toChannel());
    kj::Promise<void> sending = sender.run(fromWire(start.getResume()));
    auto sent = sending.then([this]() -> kj::Promise<void> { return sendEnd(); });
    auto failed = sent.then([]() -> kj::Promise<void> { return kj::NEVER_DONE; });
    kj::Promise<void> committed = awaitCommit(asker, target);
    co_await committed.exclusiveJoin(kj::mv(failed));
    std::vector needed{target.id};
    co_await directory_.removeBases(existing_, mirror_, needed);
    // After a change of direction the common snapshot is one of the former mirror.
    auto former = common_ ? mirrorOfBaseName(common_->name) : std::nullopt;
    if (former && former != mirror_) co_await directory_.removeBases(existing_, *former);
    if (start.getNeedsDemoted()) co_await confirmDemotion();
  }

  StepSender::Sink toChannel() {
    return [this](schema::MirrorMessage::Reader message) -> kj::Promise<void> {
      return channel_.send(message);
    };
  }

  Task<void> sendFiles(SnapshotInfo target, capnp::List<capnp::Data>::Reader wanted) {
    std::vector<std::string> paths;
    for (auto path : wanted) paths.push_back(textOf(path));
    auto top = co_await directory_.enter(target);
    StepSender sender(directory_, directory_.scope(0, target.id), {.skipsLost = true}, toChannel());
    co_await sender.sendFiles(top, kj::mv(paths));
  }

  Task<void> awaitCommit(MirrorAsker& asker, SnapshotInfo target) {
    // Listening all the while shows when the receiver is gone.
    for (;;) {
      auto received = co_await channel_.receive();
      if (received->root().isCommitted()) co_return;
      if (received->root().isFetch()) {
        co_await sendFiles(target, received->root().getFetch());
        continue;
      }
      if (!received->root().isAnswer()) failMalformed("a message is out of order");
      asker.answered(received->root().getAnswer());
    }
  }

  Task<void> confirmDemotion() {
    // Each demotion makes a new record, with a new id.
    auto records = co_await directory_.records();
    if (stateOf(records.mirror) != MirrorState::DEMOTED || !own_ || records.mirror->id != own_->id)
      failCommand(kExitFailed, directory_.label() + " has not stayed demoted during the update");
  }

  kj::Promise<void> watchReceiver() {
    // It sends only heartbeats meanwhile. Throws when it is gone.
    kj::Promise<kj::Own<IncomingMirrorMessage>> next = channel_.receive();
    return next.then([](auto&&) { failMalformed("a message is out of order"); });
  }

  Task<void> sendEnd() {
    OutgoingMirrorMessage message;
    message.root().setEnd();
    co_await channel_.send(message.root());
  }

  MirrorDirectory& directory_;
  MirrorChannel& channel_;
  const StepOptions options_;
  uint64_t mirror_ = 0;
  std::vector<SnapshotInfo> existing_;
  // As of the welcome, and only these are ever removed: a sender that was delayed must not remove
  // what a later round has taken.
  std::optional<SnapshotInfo> common_, base_, pending_;  // the base is the common one, or none
  std::optional<MirrorInfo> own_;                        // as of the welcome
};

}  // namespace

Task<bool> serveMirror(MirrorDirectory& directory, MirrorChannel& channel, StepOptions options) {
  MirrorSource source(directory, channel, options);
  auto failure = co_await attempt(kj::Promise<void>(source.serve()));
  KJ_IF_MAYBE(e, failure) channel.sendFailure(*e);
  co_await channel.close();
  co_return failure == nullptr;
}

}  // namespace dfs
