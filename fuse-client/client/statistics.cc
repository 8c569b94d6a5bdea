#include "fuse-client/client/statistics.h"

#include "common/status/mount.h"

namespace dfs {

std::string statisticsJson(Session& session, const StorageClient& storage,
                           const MetadataCache& cache, const ListAhead& listAhead,
                           const OpLog& oplog, const WriteBehind& writeBehind, FileTable& files,
                           DiskCache* diskCache) {
  status::Client client;
  for (auto file : files.all()) {
    // No sync waits for a removed file that is stuck (G17).
    if (file->isUnsaved() && !(file->isAbandoned() && file->isStuck(session.pools())))
      ++client.dirtyFiles;
    if (file->lease().recalled()) client.recalled.push_back(file->ino().value);
  }
  auto& metadata = client.metadata;
  metadata.session = std::to_string(session.id().value);
  metadata.attached = session.attached();
  metadata.leaseValid = session.leaseValid();
  metadata.view = session.view().version;
  metadata.calls = session.calls();
  metadata.fromMemory = cache.answers();
  metadata.listedAhead = listAhead.hits();
  metadata.ahead = writeBehind.answers();
  metadata.contradicted = oplog.contradicted();
  metadata.mutationsInFlight = session.requestsInFlight();
  metadata.trouble = session.trouble();
  auto& stores = client.stores;
  stores.calls = storage.counts().calls;
  stores.bytesRead = storage.counts().bytesRead;
  stores.bytesWritten = storage.counts().bytesWritten;
  if (diskCache != nullptr) client.cache = diskCache->statistics();
  client.waitsFor = storage.waitsFor();
  client.waitsForChain = storage.awaitedChain().value;
  client.files = files.size();
  client.handles = files.handleCount();
  client.recoveries = session.recoveries();
  return toJson(client);
}

}  // namespace dfs
