#include "fuse-client/meta/command_sender.h"

namespace dfs {
namespace {

constexpr size_t kBytesPerCommitMin = 1024;  // bounds their number

using ManyResponse = capnp::Response<schema::Session::PublishManyResults>;

}  // namespace

CommandSender::CommandSender(Session& session, OpLog& oplog)
    : session_(session),
      oplog_(oplog),
      commits_(
          kPublishesPerCallMax * kBytesPerCommitMin,
          [this](uint64_t, Attempt& one) { return sendOne(one); },
          [this](uint64_t, const std::vector<Attempt*>& all) { return sendMany(all); }) {}

kj::Promise<CommandSender::Response> CommandSender::send(schema::Session::Client server,
                                                         Request request) {
  bool mayShare = session_.leader().publishesMany && request.getCommand().getDo().isPublish();
  auto bytes = mayShare ? request.totalSize().wordCount * sizeof(capnp::word) : 0;
  Attempt one{kj::mv(server), kj::mv(request)};
  if (!mayShare) return sendOne(one);
  return commits_.submit(session_.connection(), kj::mv(one), std::max(bytes, kBytesPerCommitMin));
}

bool CommandSender::mayJoinQueue(schema::Command::Reader command) const {
  return session_.leader().publishesMany && command.getDo().isPublish() && !oplog_.empty() &&
         !oplog_.isReplaying();
}

Task<CommandSender::Response> CommandSender::sendBehindQueue(schema::Session::Client server,
                                                             Request request) {
  auto connection = session_.connection();
  auto answer = co_await oplog_.caughtUpWith(request.asReader());
  if (answer) co_return kj::mv(*answer);
  if (connection != session_.connection())
    kj::throwFatalException(KJ_EXCEPTION(OVERLOADED, "the connection has changed"));
  co_return co_await send(kj::mv(server), kj::mv(request));
}

kj::Promise<CommandSender::Response> CommandSender::sendOne(Attempt& attempt) {
  session_.countCall();
  return attempt.request.send();
}

kj::Promise<std::vector<CommandSender::Response>> CommandSender::sendMany(
    const std::vector<Attempt*>& attempts) {
  auto request = attempts.front()->server.publishManyRequest();
  auto calls = request.initCalls(attempts.size());
  for (unsigned i = 0; i < calls.size(); ++i)
    calls.setWithCaveats(i, attempts[i]->request.asReader());
  session_.countCall();
  return request.send().then([](ManyResponse&& answer) {
    // Each is then repeated with its request id.
    if (answer.getErr() != Errno::OK)
      kj::throwFatalException(
          KJ_EXCEPTION(OVERLOADED, "commits were refused", nameOf(answer.getErr())));
    auto replies = answer.getReplies();
    return splitResponse(kj::mv(answer), replies);
  });
}

}  // namespace dfs
