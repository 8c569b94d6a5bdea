#pragma once
// The logins of browsers. A login is a random secret, kept in a cookie, that stands for a token.
// The cluster stores only its SHA-256. A login is valid at every gateway and across their restarts.
//
// Thread: the loop's. Errors: thrown as a Refusal.
// Invariant: once endLogin() has resolved, or the token is no longer valid, no gateway accepts the
// login.

#include "tools/gateway/state/tokens.h"

namespace dfs::gateway {

inline constexpr int64_t kLoginLifeSec = 30 * 86'400;
inline constexpr size_t kLoginsPerTokenMax = 32;

bool isLoginSecret(std::string_view secret);  // Checks only the form.
std::string tokenIdBehind(const std::string& secret);
// Takes the secret of a token or of a login, which need not be valid. Returns "none" for an
// anonymous visitor, who has no secret.

Task<std::string> beginLogin(State& state, std::string hashOfToken, uint64_t patienceMs);
// Returns the new login's secret. If the token has kLoginsPerTokenMax logins, its oldest one ends.

Task<void> endLogin(State& state, std::string secret);  // The login need not exist.
Task<Token> tokenBehind(State& state, std::string secret);
// Takes the secret of a token or of a login. Refuses (401) if it is not valid.

Task<void> removeEndedLogins(State& state, bool trustsClock);
// Removes the logins of revoked tokens, and with `trustsClock` also expired logins.

}  // namespace dfs::gateway
