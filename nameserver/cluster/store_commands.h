#pragma once
// Executes administrators' commands about stores and the replica count. They queue here, and a step
// writes the changes that admin_plan.h plans for each.
//
// Thread: the loop's. Owner: ChainController.
// Invariant: when a command is answered, health and progress already show what follows from it.

#include "common/async/background_tasks.h"
#include "nameserver/cluster/admin_plan.h"
#include "nameserver/cluster/healing_driver.h"
#include "nameserver/cluster/protection_keeper.h"
#include "nameserver/cluster/store_admission.h"

#include <list>

namespace dfs {

class StoreCommands final {
 public:
  StoreCommands(StepContext& context, StoreAdmission& admission, HealingDriver& healing,
                ProtectionKeeper& protection)
      : c_(context), admission_(admission), healing_(healing), protection_(protection) {}
  KJ_DISALLOW_COPY(StoreCommands);

  kj::Promise<AdminReply> submit(AdminCommand command);
  Task<void> executeQueued();
  void abort();  // Fails the queued commands, which may be repeated.

 private:
  struct Queued {
    AdminCommand command;
    kj::Own<kj::PromiseFulfiller<AdminReply>> done;
  };

  void endWaits(const ChainInfo& chain);
  Task<Errno> write(AdminPlan plan);

  StepContext& c_;
  StoreAdmission& admission_;
  HealingDriver& healing_;
  ProtectionKeeper& protection_;
  std::list<Queued> queue_;
  BackgroundTasks delayed_{"an administrator's command was dropped"};
};

}  // namespace dfs
