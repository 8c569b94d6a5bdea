#include "tools/mirror/source.h"

#include "common/posix/file_time.h"
#include "common/posix/touched.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/split.h"
#include "tools/mirror/verification.h"

namespace dfs {
namespace {

class MirrorSource {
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
    existing_ = co_await directory_.snapshots();
    for (auto identity : hello.getBases()) {
      if (!base_) base_ = withIdentity(existing_, identity);
    }
    pending_ = withIdentity(existing_, hello.getPending());

    OutgoingMirrorMessage message;
    auto answer = message.root().initWelcome();
    answer.setBase(base_ ? base_->identity : 0);
    answer.setHasPending(pending_.has_value());
    answer.setIsMirror(records.mirror.has_value());
    answer.setIsDemoted(records.mirror && records.mirror->demoted);
    co_await channel_.send(message.root());
  }

  Task<SnapshotInfo> begin(bool resumes) {
    if (resumes && !pending_) failMalformed("it continues an unknown update");
    std::vector<uint64_t> needed{base_ ? base_->id : 0, resumes ? pending_->id : 0};
    co_await directory_.removeBases(existing_, mirror_, needed);
    auto records = co_await directory_.records();
    if (!resumes) {
      // Its empty tree would pass for the contents of its own source.
      auto& own = records.mirror;
      if (own && !own->demoted && own->snapshot == 0)
        failCommand(kExitFailed, directory_.label() + " is a mirror that has no complete copy yet");
      pending_ = co_await directory_.takeHeld(baseSnapshotName(mirror_, records.now));
    }
    // A mirror's data is older than its snapshot.
    auto taken = pending_->created;
    if (records.mirror && !records.mirror->demoted)
      taken = std::min(taken, records.mirror->dataTime);

    OutgoingMirrorMessage message;
    auto told = message.root().initBegin();
    told.setIdentity(pending_->identity);
    told.setAgeMs((nanosOf(records.now) - nanosOf(std::min(taken, records.now))) / 1'000'000);
    if (!base_ && !resumes) told.setBytes(pending_->size.bytes);
    co_await channel_.send(message.root());
    co_return *pending_;
  }

  Task<void> update(schema::MirrorMessage::Start::Reader start) {
    auto target = co_await begin(start.hasResume());
    auto send = [this](schema::MirrorMessage::Reader message) -> kj::Promise<void> {
      return channel_.send(message);
    };
    StepSender sender(directory_, directory_.scope(base_ ? base_->id : 0, target.id), options_,
                      send);
    kj::Promise<void> sending = sender.run(fromWire(start.getResume()));
    auto sent = sending.then([this]() -> kj::Promise<void> { return sendEnd(); });
    auto failed = sent.then([]() -> kj::Promise<void> { return kj::NEVER_DONE; });
    // Listening all the while shows when the receiver is gone.
    kj::Promise<kj::Own<IncomingMirrorMessage>> committed =
        channel_.expect(schema::MirrorMessage::COMMITTED);
    co_await committed.ignoreResult().exclusiveJoin(kj::mv(failed));
    std::vector needed{target.id};
    co_await directory_.removeBases(existing_, mirror_, needed);
    // After a change of direction the base is one of the former mirror.
    auto former = base_ ? mirrorOfBaseName(base_->name) : std::nullopt;
    if (former && former != mirror_) co_await directory_.removeBases(existing_, *former);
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
  std::optional<SnapshotInfo> base_, pending_;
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
