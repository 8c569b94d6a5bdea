#include "common/status/mount.h"

#include "common/status/codec.h"

namespace dfs::status {

void fields(auto& io, Is<ClientMetadata> auto& s) {
  io("session", s.session);
  io("attached", s.attached);
  io("leaseValid", s.leaseValid);
  io("view", s.view);
  io("calls", s.calls);
  io("fromMemory", s.fromMemory);
  io("listedAhead", s.listedAhead);
  io("ahead", s.ahead);
  io("contradicted", s.contradicted);
  io("mutationsInFlight", s.mutationsInFlight);
  io("trouble", s.trouble);
}

void fields(auto& io, Is<ClientStorage> auto& s) {
  io("calls", s.calls);
  io("bytesRead", s.bytesRead);
  io("bytesWritten", s.bytesWritten);
}

void fields(auto& io, Is<ClientCache> auto& s) {
  io("bytes", s.bytes);
  io("bytesMax", s.bytesMax);
  io("hitBytes", s.hitBytes);
  io("missBytes", s.missBytes);
  io("queuedBytes", s.queuedBytes);
  io("skippedBytes", s.skippedBytes);
  io("evictedBytes", s.evictedBytes);
  io("trouble", s.trouble);
}

void fields(auto& io, Is<Client> auto& s) {
  io("name", s.metadata);
  io("stores", s.stores);
  io.optional("cache", s.cache);
  io("waitsFor", s.waitsFor);
  io.when(s.waitsForChain != 0, "waitsForChain", s.waitsForChain);
  io("files", s.files);
  io("dirtyFiles", s.dirtyFiles);
  io("handles", s.handles);
  io("recoveries", s.recoveries);
  io("recalled", s.recalled);
}

void fields(auto& io, Is<LockHolder> auto& s) {
  io("uid", s.uid);
  io("pid", s.pid);
  io("host", s.host);
}

void fields(auto& io, Is<PendingRequest> auto& s) {
  io("request", s.request);
  io("thread", s.thread);
  io("inode", s.inode);
  io("ms", s.ms);
  io.optional("lockHolder", s.lockHolder);
  io.when(s.limited, "limited", s.limited);
}

void fields(auto& io, Is<Mount> auto& s) {
  io(kSchemaKey, s.schema);
  io("requests", s.requests);
  io("client", s.client);
  io("waiting", s.waiting);
}

template std::optional<Client> tryParse(const std::string& json);

std::string toJson(const Client& client) {
  return JsonWriter::text(client, JsonWriter::Layout::COMPACT);
}

template std::optional<Mount> tryParse(const std::string& json);

std::string toJson(const Mount& mount) {
  return JsonWriter::text(mount, JsonWriter::Layout::COMPACT);
}

}  // namespace dfs::status
