#pragma once
// The joining machine's side of an invitation (A10).
//
// Thread: the loop's.

#include "common/async/task.h"
#include "common/base/env.h"
#include "common/crypto/invitation.h"
#include "common/crypto/machine_keys.h"

namespace dfs {

struct Enrollment {
  Errno err = Errno::OK;
  // ACCESS: the invitation or the server was refused. TIMED_OUT: no leader answered. Otherwise as Security.enroll.
  std::string why;  // says what to do
  MachineKeys keys = {};
  Restrictions restrictions = {};
};

Task<Enrollment> enroll(Env plain, Invitation invitation, std::string privateKey, std::string name,
                        uint64_t timeoutMs);
// plain.network authenticates nobody (newRealNetwork()). The caller has saved the key, and saves the result.

}  // namespace dfs
