#include "nameserver/cluster/store_commands.h"

namespace dfs {

kj::Promise<AdminReply> StoreCommands::submit(AdminCommand command) {
  auto paf = kj::newPromiseAndFulfiller<AdminReply>();
  // A replica counts only after a later heartbeat: its store may have died a moment ago.
  bool countsReplicas = command.what == schema::Admin::Order::REMOVE ||
                        command.what == schema::Admin::Order::MAINTAIN;
  auto delay = c_.clock.sleep(countsReplicas ? kInDoubtMs + kBeatMs : 0);
  delayed_.add(delay.then([this, command, done = kj::mv(paf.fulfiller)]() mutable {
    queue_.push_back({command, kj::mv(done)});
    c_.publisher.trigger.fire();
  }));
  return kj::mv(paf.promise);
}

Task<void> StoreCommands::executeQueued() {
  for (; !queue_.empty(); queue_.pop_front()) {
    co_await c_.budget.spend(c_.view.chains.size());
    auto command = queue_.front().command;
    if (command.what == schema::Admin::Order::ACCEPT_PROTECTION) {
      auto reply = co_await protection_.accept(command.planOnly);
      queue_.front().done->fulfill(kj::mv(reply));
      continue;
    }
    auto plan = planAdminCommand(command, c_.view, c_.publisher.pools(), c_.registry,
                                 c_.clock.wallTime().sec);
    auto reply = plan.reply;
    bool changes = plan.node || !plan.chains.empty() || plan.replicas != 0 || plan.useClasses;
    if (changes && !command.planOnly) {
      KJ_LOG(WARNING, "by an administrator's command", reply.text);
      auto givenUp = plan.losesData ? plan.chains : std::vector<ChainInfo>();
      auto err = co_await write(kj::mv(plan));
      KJ_REQUIRE(err == Errno::OK, "an administrator's command could not be written", nameOf(err));
      if (command.what == schema::Admin::Order::GIVE_UP_DISK) {
        c_.registry.liveness(command.node).setAside.reset();
        admission_.acceptOlderDisk(command.node);
      }
      for (auto& chain : givenUp) endWaits(chain);
      co_await healing_.updateMoves();
    }
    queue_.front().done->fulfill(kj::mv(reply));
  }
}

void StoreCommands::endWaits(const ChainInfo& chain) {
  // The administrator has accepted older data, so it serves at once (C11).
  if (chain.servingCount() != 0) return;
  for (auto& m : chain.members) c_.registry.liveness(m.node).awaitsNobodyIn.insert(chain.id);
}

Task<Errno> StoreCommands::write(AdminPlan plan) {
  auto err = Errno::OK;
  if (plan.node) {
    // No chain may name a store that has left the view. Otherwise the store's record goes first: it
    // alone lets no chain resume.
    bool leaves = plan.node->role.duty == Duty::REMOVED;
    if (!leaves) err = co_await c_.putNode(*plan.node);
    if (err == Errno::OK) err = co_await c_.putChains(kj::mv(plan.chains), plan.losesData);
    if (err == Errno::OK && leaves) err = co_await c_.putNode(*plan.node);
  } else if (plan.replicas == 0 && !plan.useClasses) {
    err = co_await c_.putChains(kj::mv(plan.chains));
  } else {
    // Healing fits the other chains to the setting, also after a restart.
    err = co_await c_.putPoolSettings(plan.replicas, plan.useClasses);
    if (err == Errno::OK && !plan.chains.empty()) err = co_await c_.putChains(kj::mv(plan.chains));
  }
  c_.publisher.refresh();
  co_return err;
}

void StoreCommands::abort() {
  for (auto& queued : queue_)
    queued.done->reject(KJ_EXCEPTION(DISCONNECTED, "the change could not be written; try again"));
  queue_.clear();
}

}  // namespace dfs
