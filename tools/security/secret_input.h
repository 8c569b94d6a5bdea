#pragma once
// Invitations and recovery phrases as people hand them in. No error repeats what was typed.
//
// Thread: main's; reading blocks. Errors: those of common/program/command_failure.h.

#include "common/crypto/invitation.h"

namespace dfs {

Invitation invitationIn(const std::string& text);
// The text may begin with "dfs join". Throws (denied) if it is mistyped or incomplete.

Invitation askInvitation();  // from standard input, with a prompt on a terminal

RecoveryPhrase askRecoveryPhrase(const std::string& file = "", const std::string& otherwise = "");
// From that file, else likewise and without echo. otherwise: added to the error if there is no input.

}  // namespace dfs
