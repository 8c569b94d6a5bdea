#pragma once
// What a caller may do besides what his ids allow: capabilities(7), by Linux's own numbers, and the files over which they count (A24).
//
// Thread: any; values and pure functions.

#include <rpc-schema/types.capnp.h>

#include <cstdint>
#include <optional>
#include <vector>

namespace dfs {

enum class Capability : uint8_t {
  CHOWN = 0,
  DAC_OVERRIDE = 1,
  DAC_READ_SEARCH = 2,
  FOWNER = 3,
  FSETID = 4,
  SYS_ADMIN = 21,
  MKNOD = 27,
  SETFCAP = 31,
};

constexpr uint64_t bitOf(Capability capability) {
  return uint64_t{1} << static_cast<uint8_t>(capability);
}

struct CapabilityScope {
  // As in the schema.
  uint64_t effective = 0;
  bool isConfined = false;
  std::vector<uint32_t> uids = {}, gids = {};
};
void toWire(const CapabilityScope& scope, schema::CapabilityScope::Builder to);
CapabilityScope fromWire(schema::CapabilityScope::Reader from);

struct OwnerIds {
  uint32_t uid;
  std::optional<uint32_t> gid;  // none: the rule asks for the owner alone
};

bool holds(uint32_t uid, uint64_t capabilities, const std::optional<CapabilityScope>& scope,
           Capability wanted, const OwnerIds* over = nullptr);
// Over that file, or else over all. Without a scope, uid 0 has every capability and `capabilities` count everywhere.

}  // namespace dfs
