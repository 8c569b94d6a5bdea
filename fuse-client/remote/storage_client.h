#pragma once
// Owns the objects that read, write and sync blocks on the storage daemons.
//
// Thread: the loop's. Owner: the Vfs; Session outlives it.
// Invariant: their calls end with IO when the session does (S3), and otherwise go on until they work.

#include "fuse-client/remote/store_reader.h"
#include "fuse-client/remote/store_syncer.h"
#include "fuse-client/remote/store_writer.h"

namespace dfs {

class StorageClient {
 public:
  StorageClient(Env& env, Session& session, WorkerPool* workers = nullptr);
  KJ_DISALLOW_COPY(StorageClient);

  StoreReader& reader() { return reader_; }
  StoreWriter& writer() { return writer_; }
  StoreSyncer& syncer() { return syncer_; }
  StoreRoom& room() { return room_; }

  const StoreCounts& counts() const { return calls_.counts(); }
  ChainId awaitedChain() const {
    return session_.chainWaits().longest();
  }                              // for G5 and `dfs stats`
  std::string waitsFor() const;  // the same as text: "chain 12", or empty

 private:
  Session& session_;
  StoreCalls calls_;
  StoreRoom room_;
  StoreWriter writer_;
  StoreReader reader_;
  StoreSyncer syncer_;
};

}  // namespace dfs
