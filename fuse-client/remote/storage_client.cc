#include "fuse-client/remote/storage_client.h"

namespace dfs {

StorageClient::StorageClient(Env& env, Session& session, WorkerPool* workers)
    : session_(session),
      calls_(env, session),
      room_(env.clock, session),
      writer_(env, session, calls_, room_),
      reader_(env, session, calls_, workers),
      syncer_(env, session, calls_) {}

std::string StorageClient::waitsFor() const {
  auto chain = awaitedChain();
  return chain ? "chain " + std::to_string(chain.value) : "";
}

}  // namespace dfs
