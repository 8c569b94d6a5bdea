#pragma once
// How this machine gets its key for a secure cluster, and replaces it (A1, A10).
//
// Thread: main's; everything here blocks. Errors: those of common/program/command_failure.h.
// Invariant: a key is saved before the one that it replaces is retired, so a failure never leaves
// the machine without one.

#include "common/crypto/invitation.h"
#include "common/crypto/machine_keys.h"
#include "common/host/key_directory.h"
#include "common/host/real_env.h"

#include <functional>

namespace dfs {

std::string defaultMachineName();  // Returns the host name, or for an ordinary user USER.HOST.
std::string nameOfKey(const MachineKeys& keys);  // Returns the name under which the key was issued.
std::string revokeUnlessClone(const MachineKeys& keys);
// Returns the advice to print for a key that was not retired.

class MachineKey {
 public:
  MachineKey(kj::AsyncIoContext& io, Env& env);
  // Both arguments outlive the object. The Env's network learns of a new key at once.

  struct Result {
    MachineKeys keys;
    bool isNew = false;
    std::string text;  // One line for a person.
  };

  Result join(const Invitation& invitation, const std::string& name, bool replaces = false,
              const std::function<void(bool oldKeyWorks)>& beforeReplacing = {});
  // Unless `replaces` is set, it keeps a key that works and has the invitation's rights. A replaced
  // key is retired, unless it was issued under another name or has a session at another address,
  // since this machine may then be a clone.

  Result recover(const RecoveryPhrase& phrase, std::vector<std::string> nameservers,
                 const std::string& name, bool force);
  // Issues a server key unless the present one works. With `force`, it replaces a key even if no
  // name server can confirm the phrase.

 private:
  enum class Verdict { ACCEPTED, DENIED, UNREACHABLE };
  Verdict tryKey(const MachineKeys& keys, const std::vector<std::string>& nameservers);
  Result install(MachineKeys keys, std::optional<MachineKeys> old, std::string description,
                 const std::vector<std::string>& nameservers);
  std::string retire(MachineKeys old, const MachineKeys& successor,
                     const std::vector<std::string>& nameservers);

  kj::AsyncIoContext& io_;
  Env& env_;
  kj::Own<Network> plain_;
  KeyDirectory directory_;
};

}  // namespace dfs
