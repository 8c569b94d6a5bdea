#pragma once
// How a cold block is kept: in `data` + `parity` fragments, of which any `data` suffice
// (docs/design/cold-data.md). With one data fragment, all are plain copies.
//
// Thread: any; a value. PERSISTED.

#include "common/base/limits.h"

#include <rpc-schema/types.capnp.h>

#include <compare>
#include <string>

namespace dfs {

inline constexpr uint8_t kDataFragmentsMax = 8, kParityFragmentsMax = 3;

struct ErasureCode {
  uint8_t data = 0;  // Zero means that there is no code, and the block has replicas.
  uint8_t parity = 0;
  auto operator<=>(const ErasureCode&) const = default;  // NOLINT(modernize-use-nullptr)
  explicit operator bool() const { return data != 0; }

  uint8_t width() const { return data + parity; }
  bool isValid() const {
    if (data == 1) return parity < kReplicasMax;
    return data != 0 && data <= kDataFragmentsMax && parity != 0 && parity <= kParityFragmentsMax;
  }
  std::string text() const { return std::to_string(data) + "+" + std::to_string(parity); }
};

inline ErasureCode fromWire(schema::ErasureCode::Reader r) {
  return {r.getData(), r.getParity()};
}

inline void toWire(ErasureCode code, schema::ErasureCode::Builder b) {
  b.setData(code.data);
  b.setParity(code.parity);
}

}  // namespace dfs
