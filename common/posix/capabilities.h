#pragma once
// What a caller may do besides what his ids allow: capabilities(7), by Linux's own numbers. The kernel has looked at them, and at the
// user namespace in which they count, before it asks a FUSE file system; the name server must not refuse what it has let through.

#include <cstdint>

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

inline bool holds(uint32_t uid, uint64_t capabilities, Capability wanted) {
  // Root is never asked for his: what he lacks the kernel has refused.
  return uid == 0 || (capabilities >> static_cast<uint8_t>(wanted) & 1) != 0;
}

}  // namespace dfs
