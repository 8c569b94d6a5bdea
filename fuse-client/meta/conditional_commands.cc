#include "fuse-client/meta/conditional_commands.h"

namespace dfs {

Task<Outcome<VersionChanges>> ConditionalCommands::apply(schema::Command::Reader command,
                                                         Precondition precondition) {
  auto applied = co_await mutations_.applyReplayed(command, precondition);
  KJ_IF_MAYBE(answer, applied.response) {
    if (applied.err != Errno::OK) co_return applied.err;
    co_return fromWire(answer->getOutcome().getVersions());
  }
  if (applied.skipped || applied.request.client == 0) co_return applied.err;
  auto sequences = co_await appliedRequests(SessionId(applied.request.client));
  if (sequences && sequences->contains(applied.request.sequence)) co_return VersionChanges();
  co_return Errno::IO;
}

Task<ConditionalCommands::State> ConditionalCommands::stateOf(InodeId ino) {
  auto make = [ino](schema::Session::Client& session) {
    auto request = session.getattrRequest();
    request.setIno(ino.value);
    return request;
  };
  auto answer = co_await session_.ask<schema::Session::GetattrResults>(make);
  if (answer.getErr() != Errno::OK) co_return State();
  auto attr = answer.getAttr();
  co_return State{versionOf(attr), attr.getMode(), attr.getNlink(),
                  attr.getKind() == schema::Kind::FILE};
}

Task<std::optional<std::set<uint64_t>>> ConditionalCommands::appliedRequests(SessionId ended) {
  auto make = [ended](schema::Session::Client& session) {
    auto request = session.appliedRequestsRequest();
    request.setSession(ended.value);
    return request;
  };
  auto answer = co_await session_.ask<schema::Session::AppliedRequestsResults>(make);
  if (answer.getErr() != Errno::OK) co_return std::nullopt;
  std::set<uint64_t> sequences;
  for (auto sequence : answer.getSequences()) sequences.insert(sequence);
  co_return std::optional(kj::mv(sequences));
}

}  // namespace dfs
