#include "tools/status/security_text.h"

#include "common/text/name_text.h"
#include "common/text/table_text.h"

#include <algorithm>
#include <sstream>

namespace dfs {
namespace {

constexpr const char* kOpenCluster =
    "the cluster is open: nobody is authenticated. `dfs security prepare` begins its conversion\n";

std::string restrictionsOf(const status::Machine& machine) {
  std::string text;
  auto add = [&text](const std::string& part) { text += (text.empty() ? "" : ", ") + part; };
  if (machine.path.value_or("/") != "/") add("only " + *machine.path);
  if (machine.readOnly) add("read-only");
  if (machine.user) add("as " + *machine.user);
  if (machine.rootSquash) add("root squashed");
  return text;
}

}  // namespace

std::string securityText(const status::Security& security) {
  std::ostringstream out;
  out << "mode         " << security.mode.name() << "\n";
  if (security.mode == SecurityMode::OPEN) return out.str() + "\n" + kOpenCluster;
  size_t revoked = std::ranges::count_if(security.machines, &status::Machine::revoked);
  out << "authority    " << (security.authority ? toString(*security.authority).cStr() : "") << "\n"
      << "machines     " << security.machines.size() - revoked << " active, " << revoked
      << " revoked\n"
      << "invitations  " << security.invitations << " open\n";
  if (security.mode != SecurityMode::CONVERTING) return out.str();
  out << (security.keyless.empty()
              ? "\nEverything uses a key; `dfs security on` ends the conversion.\n"
              : "\nNot using a key yet:\n");
  for (auto& program : security.keyless) out << "  " << shown(program) << "\n";
  return out.str();
}

std::string machineTable(const status::Security& security) {
  if (security.mode == SecurityMode::OPEN) return kOpenCluster;
  std::vector<Cells> rows{
      {"NAME", "ID", "ROLE", "STATE", "JOINED", "SESSIONS", "STORES", "RESTRICTIONS"}};
  for (auto& machine : security.machines) {
    rows.push_back({machine.name, shortId(machine.id), machine.role.name(),
                    machine.revoked ? "revoked" : "active", machine.joined.value_or(""),
                    machine.sessions == 0 ? "" : std::to_string(machine.sessions),
                    kj::strArray(machine.stores, ",").cStr(), restrictionsOf(machine)});
  }
  return tableText(std::move(rows));
}

std::string restrictionsText(const Restrictions& r) {
  status::Machine machine{.readOnly = r.readOnly, .rootSquash = r.rootSquash};
  if (!r.path.empty()) machine.path = r.path;
  if (r.fixedUser) machine.user = std::to_string(r.uid) + ":" + std::to_string(r.gid);
  return restrictionsOf(machine);
}

}  // namespace dfs
