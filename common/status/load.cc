#include "common/status/load.h"

#include "common/status/codec.h"

namespace dfs::status {

void fields(auto& io, Is<ProgramRates> auto& s) {
  io("uid", s.uid);
  io("program", s.program);
  io("operations", s.operations);
  io("bytesRead", s.bytesRead);
  io("bytesWritten", s.bytesWritten);
}

void fields(auto& io, Is<ClientRates> auto& s) {
  io("machine", s.machine);
  io("what", s.what);
  io("calls", s.calls);
  bool counts = true;  // Without this key, `dfs top` of release 0.12.0 calls the client too old.
  io("counts", counts);
  io("programs", s.programs);
}

void fields(auto& io, Is<LimitRates> auto& s) {
  io("uid", s.uid);
  io("machine", s.machine);
  io("operations", s.operations);
  io("bytesRead", s.bytesRead);
  io("bytesWritten", s.bytesWritten);
}

void fields(auto& io, Is<ClusterLoad> auto& s) {
  io(kSchemaKey, s.schema);
  io("clients", s.clients);
  io("omitted", s.omitted);
  io("limits", s.limits);
}

template std::optional<ClusterLoad> tryParse(const std::string& json);

std::string toJson(const ClusterLoad& load) {
  return JsonWriter::text(load, JsonWriter::Layout::COMPACT);
}

}  // namespace dfs::status
