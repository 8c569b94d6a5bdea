#pragma once
// The request that a user sends to a helper process (deputy.h), and its encoding on the socket, as
// fields that end in NUL.
//
// Thread: any; values only.
// Invariant: a decoded request names no address and no file of this machine.

#include "tools/files/files.h"

namespace dfs {

struct Errand {
  FileStep step = nullptr;
  FileOptions options;
  std::vector<Operand> operands;  // Their paths start at the mount's root.
  uint32_t umask = 0;
  std::string zone;      // The user's time zone, as in TZ. If empty, the mount's is used.
  uint16_t columns = 0;  // The width of the user's terminal. Zero means that no progress is shown.

  bool changes() const;
};

bool isErrand(FileStep step);             // Returns true if a helper process can run this step.
std::string encodeErrand(Errand errand);  // REQUIRES: isErrand(errand.step).
Errand decodeErrand(const std::string& bytes);  // Throws (usage) unless `bytes` is a whole request.

}  // namespace dfs
