#pragma once
// Logins of browsers: a random secret, kept in a cookie, that stands for a token. The cluster keeps
// only its SHA-256, so it is valid at every gateway and across their restarts.
//
// Thread: the loop's. Errors: refusals.
// Invariant: once endLogin() has resolved, or the token is no longer valid, no gateway accepts it.

#include "tools/gateway/state/tokens.h"

namespace dfs::gateway {

inline constexpr int64_t kLoginLifeSec = 30 * 86'400;
inline constexpr size_t kLoginsPerTokenMax = 32;

bool isLoginSecret(std::string_view secret);  // by its form
std::string tokenIdBehind(const std::string& secret);
// Of a token or a login, which need not be valid. "none" for a visitor, who has no secret.

Task<std::string> beginLogin(State& state, std::string hashOfToken, uint64_t patienceMs);
// Returns its secret. At the bound, the token's oldest login ends.
Task<void> endLogin(State& state, std::string secret);      // it need not exist
Task<Token> tokenBehind(State& state, std::string secret);  // of a token or a login. 401

Task<void> removeEndedLogins(State& state, bool trustsClock);
// Those of revoked tokens; if the clock is trusted, expired ones too.

}  // namespace dfs::gateway
