#pragma once
// Wires together the classes for cold blocks and fragments at one store.
//
// Thread: the loop's. Owner: Server. Members refer only to those above them.

#include "storaged/cold/call_order.h"
#include "storaged/cold/conversion_queue.h"
#include "storaged/cold/fragment_memo.h"

namespace dfs {

struct ColdData {
  ColdData(const ReplicaParts& chain, Replication& replication, RepairPace& pace, AskFates askFates)
      : fragments(chain.env.clock, chain.store, chain.locks, chain.bad),
        memo(chain.env, chain.store, fragments),
        order(chain.keeper),
        fragmentLocks(chain.store),
        client(chain.env, chain.keeper, fragments),
        reader(chain.keeper, client),
        updater(chain, replication, client),
        parts{chain.env,     chain.keeper, chain.store, chain.bad, pace,
              fragmentLocks, client,       reader,      updater},
        monitor(parts, kj::mv(askFates)),
        converter(parts, monitor),
        queue(parts, converter) {}

  FragmentStore fragments;
  FragmentMemo memo;
  CallOrder order;
  UpdateLocks fragmentLocks;
  FragmentClient client;
  StripeReader reader;
  ChainUpdater updater;
  const ColdParts parts;
  StripeMonitor monitor;
  BlockConverter converter;
  ConversionQueue queue;
};

}  // namespace dfs
