#include "common/status/security.h"

#include "common/status/codec.h"

namespace dfs::status {

constexpr const char* kMachinesKey = "machines";

template <> const char* enumName(Role value) {
  return roleText(value);
}

template <> const char* enumName(SecurityMode value) {
  return modeText(value);
}

void fields(auto& io, Is<Machine> auto& s) {
  io("id", s.id);
  io("name", s.name);
  io("role", s.role);
  io("revoked", s.revoked);
  io("joined", s.joined);
  io("revokedAt", s.revokedAt);
  io("inUse", s.inUse);
  io("sessions", s.sessions);
  io("stores", s.stores);
  io("path", s.path);
  io("readOnly", s.readOnly);
  io("rootSquash", s.rootSquash);
  io("user", s.user);
}

void fields(auto& io, Is<Security> auto& s) {
  io(kSchemaKey, s.schema);
  io("mode", s.mode);
  io("authority", s.authority);
  io("keyless", s.keyless);
  io("invitations", s.invitations);
  io(kMachinesKey, s.machines);
}

template std::optional<Security> tryParse(const std::string& json);

std::string toJson(const Security& security) {
  return JsonWriter::text(security, JsonWriter::Layout::COMPACT);
}

std::string machinesExcerpt(const std::string& json) {
  auto machines = parsed(json).value(kMachinesKey, nlohmann::json::array());
  return dumped(nlohmann::json{{kSchemaKey, kSchema}, {kMachinesKey, machines}});
}

}  // namespace dfs::status
