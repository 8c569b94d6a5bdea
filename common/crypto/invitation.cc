#include "common/crypto/invitation.h"

#include <kj/debug.h>

#include <algorithm>

namespace dfs {
namespace {

constexpr std::string_view kInvitationPrefix = "dfs-invite-";
constexpr std::string_view kBase32 = "abcdefghijklmnopqrstuvwxyz234567";
constexpr size_t kCheckBytes = 4;
constexpr size_t kUuidBytes = 16;
constexpr size_t kHostLabelBytesMax = 63;
constexpr size_t kPhraseGroup = 6;
constexpr char kConvertingFlag = 0x10;  // beside the role

std::string toBase32(const std::string& payload) {
  std::string text;
  uint32_t bits = 0, count = 0;
  for (uint8_t byte : payload + sha256(payload).substr(0, kCheckBytes)) {
    bits = bits << 8 | byte;
    for (count += 8; count >= 5; count -= 5) text += kBase32[bits >> (count - 5) & 31];
  }
  if (count > 0) text += kBase32[bits << (5 - count) & 31];
  return text;
}

std::optional<std::string> fromBase32(std::string_view text) {
  std::string bytes;
  uint32_t bits = 0, count = 0;
  for (char letter : text) {
    auto value = kBase32.find(letter);
    if (value == std::string_view::npos) return std::nullopt;
    bits = bits << 5 | value;
    count += 5;
    if (count < 8) continue;
    count -= 8;
    bytes += static_cast<char>(bits >> count);
  }
  if (bytes.size() < kCheckBytes) return std::nullopt;
  bytes.resize(bytes.size() - kCheckBytes);
  if (toBase32(bytes) != text) return std::nullopt;
  return bytes;
}

std::string withoutLayout(std::string_view text) {
  // Besides white space: the no-break space and the byte order mark, which editors and mail programs add.
  std::string plain;
  while (!text.empty()) {
    size_t skipped = text.starts_with("\xc2\xa0") ? 2 : text.starts_with("\xef\xbb\xbf") ? 3 : 0;
    auto letter = static_cast<unsigned char>(text[0]);
    if (skipped == 0 && isspace(letter) == 0 && letter != '-') {
      plain += static_cast<char>(tolower(letter));
    }
    text.remove_prefix(std::max<size_t>(skipped, 1));
  }
  return plain;
}

}  // namespace

std::string invitationText(const Invitation& invitation) {
  auto payload =
      invitation.secret + bytesOfUuid(invitation.cluster) + bytesOfUuid(invitation.authority);
  payload += static_cast<char>(static_cast<char>(invitation.role) |
                               (invitation.converting ? kConvertingFlag : 0));
  for (auto& address : invitation.addresses) {
    KJ_REQUIRE(address.size() <= UINT8_MAX, "an address is too long for an invitation", address);
    payload += static_cast<char>(address.size()) + address;
  }
  return std::string(kInvitationPrefix) + toBase32(payload);
}

std::optional<Invitation> parseInvitation(std::string_view text) {
  auto plain = withoutLayout(text), prefix = withoutLayout(kInvitationPrefix);
  if (!plain.starts_with(prefix)) return std::nullopt;
  auto payload = fromBase32(plain.substr(prefix.size()));
  constexpr size_t kRoleAt = kSecretBytes + 2 * kUuidBytes;
  if (!payload || payload->size() <= kRoleAt) return std::nullopt;
  std::string_view bytes = *payload;
  Invitation invitation{static_cast<Role>(bytes[kRoleAt] & ~kConvertingFlag),
                        (bytes[kRoleAt] & kConvertingFlag) != 0,
                        uuidOfBytes(bytes.substr(kSecretBytes)),
                        uuidOfBytes(bytes.substr(kSecretBytes + kUuidBytes)),
                        std::string(bytes.substr(0, kSecretBytes)),
                        {}};
  for (bytes.remove_prefix(kRoleAt + 1); !bytes.empty();) {
    size_t size = static_cast<uint8_t>(bytes[0]);
    if (size == 0 || size >= bytes.size()) return std::nullopt;
    invitation.addresses.emplace_back(bytes.substr(1, size));
    bytes.remove_prefix(1 + size);
  }
  bool hasRole = invitation.role >= Role::SERVER && invitation.role <= Role::RESTRICTED;
  if (!hasRole || invitation.addresses.empty() || !invitation.cluster) return std::nullopt;
  return invitation;
}

bool looksLikeInvitation(std::string_view text) {
  auto plain = withoutLayout(text);
  return plain.starts_with(withoutLayout(kInvitationPrefix)) ||
         (plain.size() > kHostLabelBytesMax && plain.find_first_of(".:,/") == std::string::npos);
}

std::string recoveryPhraseText(const RecoveryPhrase& phrase) {
  auto letters = toBase32(phrase.secret + bytesOfUuid(phrase.cluster));
  std::string text;
  for (size_t at = 0; at < letters.size(); at += kPhraseGroup) {
    text += (at == 0 ? "" : "-") + letters.substr(at, kPhraseGroup);
  }
  return text;
}

std::optional<RecoveryPhrase> parseRecoveryPhrase(std::string_view text) {
  auto payload = fromBase32(withoutLayout(text));
  if (!payload || payload->size() != kSecretBytes + kUuidBytes) return std::nullopt;
  return RecoveryPhrase{uuidOfBytes(payload->substr(kSecretBytes)),
                        payload->substr(0, kSecretBytes)};
}

}  // namespace dfs
