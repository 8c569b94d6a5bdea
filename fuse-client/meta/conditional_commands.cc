#include "fuse-client/meta/conditional_commands.h"

#include "common/cluster/versions.h"
#include "common/posix/command_traits.h"

namespace dfs {

Task<Outcome<VersionChanges>> ConditionalCommands::apply(schema::Command::Reader command,
                                                         Precondition precondition) {
  co_await session_.whenAttached();
  co_await session_.viewAtLeast(session_.sessionView());
  Outcome<VersionChanges> touched = VersionChanges();
  if (!supports(session_.view().format, Feature::PRECONDITIONS))
    touched = co_await check(command, precondition);
  if (!touched.ok()) co_return touched.err();

  auto applied = co_await mutations_.applyReplayed(command, precondition);
  KJ_IF_MAYBE(answer, applied.response) {
    if (applied.err != Errno::OK) co_return applied.err;
    if (answer->getOutcome().hasVersions()) co_return fromWire(answer->getOutcome().getVersions());
    if (command.getDo().isCreate()) touched->push_back({InodeId(answer->getOutcome().getIno())});
    for (auto& one : *touched) {
      auto state = co_await stateOf(one.ino);
      one.after = state.version;
    }
    co_return kj::mv(touched);
  }
  if (applied.skipped || applied.request.client == 0) co_return applied.err;
  auto sequences = co_await appliedRequests(SessionId(applied.request.client));
  if (sequences && sequences->contains(applied.request.sequence)) co_return VersionChanges();
  co_return Errno::IO;
}

Task<Outcome<VersionChanges>> ConditionalCommands::check(schema::Command::Reader command,
                                                         Precondition precondition) {
  auto traits = traitsOf(command.getDo());
  std::array all{precondition.subject, precondition.replaced};
  VersionChanges touched;
  for (auto ino : traits.changed()) {
    if (ino == all[0].ino) continue;
    auto state = co_await stateOf(ino);
    touched.push_back({ino, state.version});
  }
  for (size_t i = 0; i < all.size(); ++i) {
    if (!all[i].ino) continue;
    auto found = all[i].ino;
    if (i < traits.entries.size())
      found = co_await lookup(traits.entries[i].directory, traits.entries[i].name);
    auto state = co_await stateOf(all[i].ino);
    if (found != all[i].ino || state.version != all[i].version) co_return Errno::CHANGED;
    touched.push_back({found, state.version});
  }
  co_return kj::mv(touched);
}

Task<InodeId> ConditionalCommands::lookup(InodeId directory, capnp::Data::Reader name) {
  auto make = [directory, name](schema::Session::Client& session) {
    auto request = session.lookupRequest();
    request.setParent(directory.value);
    request.setName(name);
    return request;
  };
  auto found = co_await session_.ask<schema::Session::LookupResults>(make);
  co_return InodeId(found.getAttr().getIno());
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
  using Results = schema::Session::AppliedRequestsResults;
  kj::Promise<capnp::Response<Results>> asked =
      session_.ask<Results>([ended](schema::Session::Client& session) {
        auto request = session.appliedRequestsRequest();
        request.setSession(ended.value);
        return request;
      });
  auto tried = co_await attempt(kj::mv(asked));  // an older name server lacks the call
  std::optional<std::set<uint64_t>> sequences;
  KJ_IF_MAYBE(answer, tried.value) {
    if (answer->getErr() == Errno::OK) sequences.emplace();
    for (auto sequence : answer->getSequences()) sequences.value().insert(sequence);
  }
  co_return kj::mv(sequences);
}

}  // namespace dfs
