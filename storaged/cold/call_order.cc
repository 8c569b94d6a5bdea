#include "storaged/cold/call_order.h"

namespace dfs {

Task<Outcome<kj::Own<FifoLock::Hold>>> CallOrder::enter(RequestContext sender, ChainId id,
                                                        uint64_t sequence) {
  auto refusal = co_await keeper_.caughtUp(sender);
  if (refusal != Errno::OK) co_return refusal;
  if (sender.epoch == 0 || keeper_.epochOf(id) != sender.epoch) co_return Errno::WRONG_EPOCH;
  auto& chain = chains_[id];
  std::pair call(sender.epoch, sequence);
  if (call <= chain.last) co_return Errno::STALE;
  chain.last = call;
  co_return co_await chain.turn.alone();
}

}  // namespace dfs
