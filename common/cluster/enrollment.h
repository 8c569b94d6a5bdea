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
  // `err` is ACCESS if the invitation or the server was refused, and TIMED_OUT if no leader
  // answered. The other errors are those of Security.enroll.

  std::string why;  // The error message, which also says what to do.
  MachineKeys keys = {};
  Restrictions restrictions = {};
};

Task<Enrollment> enroll(Env plain, Invitation invitation, std::string privateKey, std::string name,
                        uint64_t timeoutMs);
// Asks the leader to certify this machine's key under the machine name `name`, and retries for
// about `timeoutMs`. `plain.network` must be a network without authentication (newRealNetwork()).
// The caller saves the private key before the call, and the result after it.

}  // namespace dfs
