#pragma once
// The two secrets that people copy: invitations (A10) and recovery phrases (A2).
//
// Both are base32 with a checksum. Parsing ignores case, white space and hyphens.
//
// Thread: any; values only.

#include "common/crypto/secrets.h"

#include <optional>
#include <vector>

namespace dfs {

struct Invitation {
  Role role = Role::NONE;
  bool converting = false;  // the cluster is being converted, and may not speak TLS yet
  Uuid cluster;
  Uuid authority;  // the fingerprint of its key
  std::string secret;
  std::vector<std::string> addresses;  // of name servers: 1 to 255, each of 1 to 255 bytes

  Uuid id() const { return fingerprint(secret); }  // not secret
  bool operator==(const Invitation&) const = default;
};

std::string invitationText(const Invitation& invitation);          // one word: "dfs-invite-..."
std::optional<Invitation> parseInvitation(std::string_view text);  // none: mistyped or incomplete
bool looksLikeInvitation(std::string_view text);  // rather than like a host, even if it is mistyped

struct RecoveryPhrase {
  Uuid cluster;
  std::string secret;  // Authority::secret

  bool operator==(const RecoveryPhrase&) const = default;
};

std::string recoveryPhraseText(const RecoveryPhrase& phrase);  // groups joined by hyphens
std::optional<RecoveryPhrase> parseRecoveryPhrase(std::string_view text);

}  // namespace dfs
