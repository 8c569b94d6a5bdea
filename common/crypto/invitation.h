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
  Uuid authority;  // The fingerprint of the authority's key.
  std::string secret;
  std::vector<std::string> addresses;
  // From 1 to 255 name server addresses, of 1 to 255 bytes each.

  Uuid id() const { return fingerprint(secret); }  // not secret
  bool operator==(const Invitation&) const = default;
};

std::string invitationText(const Invitation& invitation);  // Returns one word: "dfs-invite-...".
std::optional<Invitation> parseInvitation(std::string_view text);
// Returns nothing if the text is mistyped or incomplete.

bool looksLikeInvitation(std::string_view text);
// Returns whether the text is meant as an invitation, even a mistyped one, rather than as a host.

struct RecoveryPhrase {
  Uuid cluster;
  std::string secret;  // Authority::secret

  bool operator==(const RecoveryPhrase&) const = default;
};

std::string recoveryPhraseText(const RecoveryPhrase& phrase);  // groups joined by hyphens
std::optional<RecoveryPhrase> parseRecoveryPhrase(std::string_view text);

}  // namespace dfs
