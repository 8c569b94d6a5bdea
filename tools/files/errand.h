#pragma once
// What a user asks of a deputy (deputy.h), and its form on the socket: fields that end in NUL.
//
// Thread: any; values only.
// Invariant: a decoded errand names no address and no file of this machine.

#include "tools/files/files.h"

namespace dfs {

struct Errand {
  FileStep step = nullptr;
  FileOptions options;
  std::vector<Operand> operands;  // from the mount's root
  uint32_t umask = 0;
  std::string zone;  // as TZ; empty: the mount's
  uint16_t columns = 0;  // of the user's terminal; 0: no progress is shown

  bool changes() const;
};

bool isErrand(FileStep step);                   // whether a deputy does that
std::string encodeErrand(Errand errand);        // REQUIRES: isErrand()
Errand decodeErrand(const std::string& bytes);  // throws (usage) unless it is a whole one

}  // namespace dfs
