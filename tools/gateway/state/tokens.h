#pragma once
// Secrets that stand for an identity. The cluster keeps only their SHA-256.
//
// Thread: the loop's. Errors: refusals.
// Invariant: nothing is cached here, so once revokeToken() has resolved no gateway finds the token.

#include "tools/gateway/state/identity.h"
#include "tools/gateway/state/state.h"

namespace dfs::gateway {

struct Token {
  std::string hash;
  Identity identity;
  int64_t created = 0;  // seconds since 1970
  int64_t expires = 0;  // 0: never
  // For a user name: userDatabaseId() of the machine that made it, and where that had the account.
  std::string database;  // empty: unknown
  bool inPasswdFile = false;
};

std::string tokenHash(std::string_view secret);        // its stored name: SHA-256 in lower-case hex
inline std::string tokenId(const std::string& hash) {  // by which people name one
  return hash.substr(0, 12);
}

Task<std::string> createToken(State& state, Identity identity, uint64_t lifeSec);
// Returns the secret: "dfs_" and 160 random bits. lifeSec 0: for ever. It reads /etc, blocking.
Task<std::optional<Token>> findToken(State& state, std::string secret);  // unless it has expired
Task<std::vector<Token>> listTokens(State& state);                       // oldest first
Task<void> revokeToken(State& state, std::string hash);

}  // namespace dfs::gateway
