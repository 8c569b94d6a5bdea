#include "fuse-client/client/statistics.h"

#include "common/text/name_text.h"

#include <nlohmann/json.hpp>

namespace dfs {

std::string statisticsJson(Session& session, const StorageClient& storage,
                           const MetadataCache& cache, const OpLog& oplog,
                           const WriteBehind& writeBehind, FileTable& files) {
  using Json = nlohmann::ordered_json;
  uint64_t dirty = 0;
  auto recalled = Json::array();
  for (auto file : files.all()) {
    if (file->dirty() || file->recovering() || !file->io().idle()) ++dirty;
    if (file->lease().recalled()) recalled.push_back(file->ino().value);
  }
  Json json;
  auto& name = json["name"];
  name["session"] = std::to_string(session.id().value);
  name["attached"] = session.attached();
  name["leaseValid"] = session.leaseValid();
  name["view"] = session.view().version;
  name["calls"] = session.calls();
  name["fromMemory"] = cache.answers();
  name["ahead"] = writeBehind.answers();
  name["contradicted"] = oplog.contradicted();
  name["mutationsInFlight"] = session.requestsInFlight();
  name["trouble"] = session.trouble();
  auto& stores = json["stores"];
  stores["calls"] = storage.counts().calls;
  stores["bytesRead"] = storage.counts().bytesRead;
  stores["bytesWritten"] = storage.counts().bytesWritten;
  json["waitsFor"] = storage.waitsFor();
  json["files"] = files.size();
  json["dirtyFiles"] = dirty;
  json["handles"] = files.handleCount();
  json["recalled"] = kj::mv(recalled);
  return dumped(kj::mv(json));
}

}  // namespace dfs
