#pragma once
// The administrative commands of `dfs`, sent to a simulated cluster. Each opens its own connection.
//
// Thread: the simulator's. Owner: SimCluster; it outlives its tasks.

#include "common/async/task.h"
#include "common/base/outcome.h"
#include "common/base/storage_policy.h"

#include <rpc-schema/admin.capnp.h>

#include <functional>

namespace dfs {

class SimCluster;

class SimOperator {
 public:
  explicit SimOperator(SimCluster& cluster) : cluster_(cluster) {}
  KJ_DISALLOW_COPY(SimOperator);

  Task<Errno> giveUpDisk(std::string store);  // as `dfs give-up-disk`
  Task<Errno> order(uint32_t store, schema::Admin::Order what, uint64_t seconds = 0,
                    bool force = false);                            // as `dfs node`
  Task<Errno> setClass(uint32_t store, StorageClass storageClass);  // as `dfs node class`
  Task<Errno> useClasses();                                         // as `dfs classes on`
  Task<Errno> resume();                                             // as `dfs node resume`
  Task<void> scrub(uint32_t store);                                 // as `dfs scrub start`

 private:
  Task<Errno> sendOrder(std::optional<uint32_t> store,
                        std::function<void(schema::Admin::OrderParams::Builder)> fill);

  SimCluster& cluster_;
};

}  // namespace dfs
