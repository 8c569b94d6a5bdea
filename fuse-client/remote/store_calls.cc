#include "fuse-client/remote/store_calls.h"

namespace dfs {

void StoreCalls::fillContext(schema::At::Builder at, uint64_t epoch) {
  at.setView(session_.view().version);
  at.setSession(session_.id().value);
  at.setEpoch(epoch);
  at.setCluster(session_.cluster().low);
}

Task<void> StoreCalls::recover(Errno err, uint64_t viewSeen) {
  if (err == Errno::NOT_LIVE) co_await session_.renewal();
  // The newer view, or a while: the daemon may be the one that is behind.
  auto pause = env_.clock.sleep(100);
  co_await pause.exclusiveJoin(session_.viewAfter(viewSeen));
}

}  // namespace dfs
