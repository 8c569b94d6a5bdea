#include "nameserver/session/commands/unsynced_commands.h"

#include "common/cluster/versions.h"
#include "common/posix/command_traits.h"
#include "nameserver/meta/operations.h"
#include "nameserver/session/commands/needs.h"

namespace dfs {

bool UnsyncedCommands::isRepeatable(SessionId id, schema::Command::Reader command) {
  if (!command.getDo().isCreate()) return true;
  // Its repetition has to name the inode number, which a restricted session may not choose (A22).
  if (leases_.confinementOf(id)) return false;
  return !command.getDo().getCreate().getUnnamed() || queries_.store().isFinalized();
}

bool UnsyncedCommands::noteApplied(SessionId id, const std::set<InodeId>& touched) {
  constexpr size_t kUnprunedMax = 1024;
  // The start of another session syncs the log.
  if (sessions_.all().size() == 1) return false;
  auto index = queries_.moment().index, durable = replicator_.durableIndex();
  if (index <= durable) return false;
  if (changes_.size() >= pruneAtSize_) {
    std::erase_if(changes_, [durable](auto& one) { return one.second.index <= durable; });
    pruneAtSize_ = 2 * changes_.size() + kUnprunedMax;
  }
  bool isShared = false;
  for (auto ino : touched) {
    auto& last = changes_[ino.value];
    isShared = isShared || (last.index > durable && last.session != id);
    last = {id, index};
  }
  return isShared;
}

Task<Errno> UnsyncedCommands::applyAgain(CallOrigin caller, Rpc::ApplyAgainParams::Reader params,
                                         Rpc::ApplyAgainResults::Builder results) {
  auto commands = params.getCommands();
  if (commands.size() > kOrderedMax) co_return Errno::INVAL;
  SessionId sender(commands.size() == 0 ? 0 : commands[0].getRequest().getClient());
  for (auto command : commands) {
    bool mayBeUnsynced = traitsOf(command.getDo()).maySyncLater && !command.getDo().isAccessed();
    if (!mayBeUnsynced || checkClientCommand(command, sender) != Errno::OK) co_return Errno::INVAL;
  }
  co_await replicator_.confirm();
  uint32_t applied = 0;
  // A later command could take the wrong file if an earlier one has failed, so each waits its turn.
  for (; applied < commands.size(); ++applied) {
    auto err = co_await applyOne(caller, commands[applied]);
    if (err != Errno::OK) break;
  }
  co_await replicator_.settled();
  results.setApplied(applied);
  co_return Errno::OK;
}

Task<Errno> UnsyncedCommands::applyOne(CallOrigin caller, schema::Command::Reader command) {
  auto request = fromWire(command.getRequest());
  SessionId id(request.client);
  const auto& own = sessions_.current(caller);
  if (id != own.id && !maySucceed(own, sessions_.find(id))) co_return Errno::STALE;
  auto store = queries_.store();
  auto session = store.find<meta::SessionRecord>(meta::Table::SESSION, meta::key(id.value));
  if (session && request.sequence <= session->acknowledged) co_return Errno::OK;  // The log has it.

  auto stamped = stamper_.asStamped(command);
  if (!queries_.isAnswered(request)) {
    if (!grace_.awaits(id) || holders_.active()) co_return Errno::STALE;
    auto again = stamped->getRoot<schema::Command>();
    if (again.getDo().isCreate()) {
      auto create = again.getDo().getCreate();
      create.setReplayed(!meta::isUnusedNumberOf(store, id, InodeId(create.getIno())));
    }
    if (auto confinement = leases_.confinementOf(id)) {
      // It gains nothing over a new command: no exemption from quotas, and no earlier time.
      if (auto err = confinement->command(again); err != Errno::OK) co_return err;
      confinement->rewrite(again);
      again.getCredentials().setAcknowledged(false);
      stamper_.stampAnew(*stamped);
    }
  }
  auto outcome = co_await replicator_.propose(kj::mv(stamped), Durable::ANSWERED);
  co_return outcome->getRoot<schema::Outcome>().getErr();
}

}  // namespace dfs
