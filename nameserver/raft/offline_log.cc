#include "nameserver/raft/offline_log.h"

#include "nameserver/raft/synced_mark.h"

#include <capnp/serialize.h>

namespace dfs {
namespace {

constexpr MemberId kFirstMember = 1;  // older versions open no other

Task<kj::Own<RaftLog>> openExistingLog(Env& env, RaftLogOptions options, uint64_t appliedIndex) {
  auto found = co_await RaftLog::open(env, options, appliedIndex);
  co_return kj::mv(KJ_REQUIRE_NONNULL(found, "there is no log in this data directory"));
}

}  // namespace

Task<void> createLog(Env& env, ReplicatorOptions options) {
  auto votes = co_await VoteFile::open(env.disk);
  KJ_REQUIRE(votes == nullptr,
             "there is a cluster here already; --create makes a new one in an "
             "empty directory only");
  Configuration alone{0, {{.id = kFirstMember, .voter = true}}};
  LogEntry first{1, RecordType::CHANGE, encode(alone)};
  co_await removeSyncedMark(env.disk);
  // The log first: without the file of term and vote it is no cluster, and nobody used it.
  co_await RaftLog::create(env, options.log, kj::mv(first));
  VoteFile::Vote vote{kFirstMember, 1, 0};
  co_await VoteFile::create(env.disk, vote);
}

Task<void> applyWholeLog(Env& env, Applier& applier, ReplicatorOptions options) {
  auto log = co_await openExistingLog(env, options.log, applier.appliedIndex());
  for (auto index = applier.appliedIndex() + 1; index <= log->lastIndex(); ++index) {
    auto entry = co_await log->read(index);
    if (entry.type == RecordType::COMMAND) {
      EntryReader reader(entry.body);
      applier.apply(index, entry.term, reader.get(), [](uint32_t, schema::Outcome::Reader) {});
    } else {
      applier.skip(index, entry.term);
    }
  }
}

Task<void> forceGroupOfOne(Env& env, uint64_t appliedIndex, ReplicatorOptions options,
                           schema::Command::Reader command) {
  auto opened = co_await VoteFile::open(env.disk);
  auto votes = kj::mv(KJ_REQUIRE_NONNULL(opened, "there is no cluster in this data directory"));
  auto log = co_await openExistingLog(env, options.log, appliedIndex);
  auto before = decodeConfiguration(log->lastConfiguration());
  auto self = before.find(votes->vote().server);
  KJ_REQUIRE(self != nullptr, "this name server has not finished joining; recover on another one");
  Configuration alone{env.random.next() | 1, {*self}};
  alone.members[0].voter = true;

  capnp::MallocMessageBuilder message;
  message.initRoot<schema::Entry>().initCommands(1).setWithCaveats(0, command);
  // Far above every term that the old group can reach meanwhile, so that no two histories share an index and a term.
  constexpr uint64_t kTermsPassedOver = 1000;
  auto term = votes->vote().term + kTermsPassedOver;
  co_await votes->settle();
  co_await votes->write(term, self->id);
  auto entries = kj::arr(
      LogEntry{term, RecordType::COMMAND, kj::heapArray(messageToFlatArray(message).asBytes())},
      LogEntry{term, RecordType::CHANGE, encode(alone)});
  auto err = co_await log->append(kj::mv(entries));
  KJ_REQUIRE(err == Errno::OK, "the disk of this name server is full; free some space and repeat");
}

}  // namespace dfs
