// Invitations and recovery phrases. An input is a mode, and then either the text that a person pastes,
// or its payload, which is encoded here with a valid checksum.

#include "common/crypto/invitation.h"
#include "tests/fuzz/fuzzing.h"

#include <cctype>

namespace dfs::fuzz {
namespace {

enum class PasteMode : char { TEXT, PAYLOAD, COUNT };

constexpr size_t kPayloadBytesMax = 1 << 10;

std::string sealedBase32(const std::string& payload) {
  constexpr size_t kSumBytes = 4;
  constexpr std::string_view kLetters = "abcdefghijklmnopqrstuvwxyz234567";
  std::string text;
  uint32_t bits = 0, count = 0;
  for (char byte : payload + sha256(payload).substr(0, kSumBytes)) {
    bits = bits << 8 | static_cast<uint8_t>(byte);
    for (count += 8; count >= 5; count -= 5) text += kLetters[bits >> (count - 5) & 31];
  }
  if (count > 0) text += kLetters[bits << (5 - count) & 31];
  return text;
}

std::string asMailed(std::string_view text) {
  std::string mailed = "\xef\xbb\xbf";
  for (char letter : text) {
    mailed += static_cast<char>(toupper(letter));
    if (mailed.size() % 16 == 0) mailed += "-\r\n\xc2\xa0";
  }
  return mailed;
}

std::optional<std::string> rewrittenInvitation(std::string_view text) {
  bool looksLikeOne = looksLikeInvitation(text);
  auto invitation = parseInvitation(text);
  if (!invitation) return std::nullopt;
  verify(looksLikeOne, "an invitation looks like one");
  verify(invitation->role != Role::NONE && invitation->secret.size() == kSecretBytes &&
             !invitation->addresses.empty(),
         "an invitation is complete");
  for (auto& address : invitation->addresses) verify(!address.empty(), "no address is empty");
  auto written = invitationText(*invitation);
  verify(parseInvitation(written) == invitation, "an invitation survives a round trip");
  verify(parseInvitation(asMailed(written)) == invitation, "an invitation's layout is ignored");
  return written;
}

std::optional<std::string> rewrittenPhrase(std::string_view text) {
  auto phrase = parseRecoveryPhrase(text);
  if (!phrase) return std::nullopt;
  verify(phrase->secret.size() == kSecretBytes, "a phrase is complete");
  auto written = recoveryPhraseText(*phrase);
  verify(parseRecoveryPhrase(written) == phrase, "a phrase survives a round trip");
  verify(parseRecoveryPhrase(asMailed(written)) == phrase, "a phrase's layout is ignored");
  return written;
}

void runInvitations(std::string_view input, kj::WaitScope&) {
  auto mode = static_cast<PasteMode>(takeByte(input) % static_cast<int>(PasteMode::COUNT));
  if (mode == PasteMode::TEXT) {
    rewrittenInvitation(input);
    rewrittenPhrase(input);
    return;
  }
  auto letters = sealedBase32(stretched(input, kPayloadBytesMax));
  auto word = "dfs-invite-" + letters;
  verify(rewrittenInvitation(word).value_or(word) == word, "an invitation has one encoding");
  auto phrase = rewrittenPhrase(letters).value_or(letters);
  std::erase(phrase, '-');
  verify(phrase == letters, "a phrase has one encoding");
}

Seeds invitationSeeds(kj::WaitScope&) {
  auto phrase = std::string(kSecretBytes, 's') + bytesOfUuid({1, 2});
  auto invitation =
      phrase + bytesOfUuid({3, 4}) + static_cast<char>(Role::SERVER) + "\6a:7000\12[::1]:7000";
  auto word = rewrittenInvitation("dfs-invite-" + sealedBase32(invitation));
  auto groups = rewrittenPhrase(sealedBase32(phrase));
  verify(word && groups, "the checksums made here are valid");
  auto text = static_cast<char>(PasteMode::TEXT), payload = static_cast<char>(PasteMode::PAYLOAD);
  return {text + *word, text + asMailed(*word), text + *groups, payload + invitation,
          payload + phrase};
}

}  // namespace

const FuzzTarget kInvitations{"invitations", runInvitations, invitationSeeds};

}  // namespace dfs::fuzz
