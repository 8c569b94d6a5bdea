#pragma once
// Reads invitations and recovery phrases as people enter them. No error repeats what was typed.
//
// Thread: main's; reading blocks. Errors: those of common/program/command_failure.h.

#include "common/crypto/invitation.h"

namespace dfs {

Invitation invitationIn(const std::string& text);
// The text may begin with "dfs join". Throws (denied) if it is mistyped or incomplete.

Invitation askInvitation();  // Reads standard input, with a prompt on a terminal.

RecoveryPhrase askRecoveryPhrase(const std::string& file = "", const std::string& otherwise = "");
// Reads the phrase from `file`, or else from standard input, with a prompt and without echo on a
// terminal. `otherwise` is added to the error message if there is no input.

}  // namespace dfs
