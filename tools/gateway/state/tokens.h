#pragma once
// Secrets that stand for an identity. The cluster keeps only their SHA-256, except of S3 keys.
//
// Thread: the loop's. Errors: refusals.
// Invariants:
//   1. Nothing is cached here, so once revokeTokens() has resolved no gateway finds the token.
//   2. A token that was created with another, its parent, is valid only while that one is, and has
//      no directory, right or lifetime beyond it.

#include "tools/gateway/state/identity.h"
#include "tools/gateway/state/state.h"

#include <set>

namespace dfs::gateway {

inline constexpr size_t kTokenAncestorsMax = 4;
// Descendants are counted by level, so that a token cannot use up what its creator may create.
inline constexpr size_t kTokensPerLevelMax = 100;       // below one from `dfs token create`
inline constexpr size_t kTokensPerBranchLevelMax = 10;  // below any other
inline constexpr size_t kTokenLabelBytesMax = 64;
inline constexpr const char* kMovedAccountSuffix = ".moved";  // of a record in Shelf::ACCOUNTS

struct Token {
  std::string hash;
  Identity identity;
  int64_t created = 0;  // seconds since 1970
  int64_t expires = 0;  // 0: never
  // For a user name: userDatabaseId() of the machine that made it, and where that had the account.
  std::string database;  // empty: unknown
  bool inPasswdFile = false;
  std::string label;
  std::vector<std::string> ancestors;  // hashes, from the origin to its parent
  bool isS3Key = false;                // its `hash` is hashOfAccessKey()

  const std::string& origin() const { return ancestors.empty() ? hash : ancestors.front(); }
  bool descendsFrom(const std::string& other) const;
  bool hasExpired(int64_t nowSec) const { return expires != 0 && expires <= nowSec; }
};

struct TokenRequest {
  // Relative to the parent. What is omitted is inherited.
  std::string label;
  Names path;
  std::optional<bool> write, history;
  bool admin = false;
  std::optional<uint64_t> lifeSec;
};

std::string tokenHash(std::string_view secret);        // its stored name: SHA-256 in lower-case hex
inline std::string tokenId(const std::string& hash) {  // by which people name one
  return hash.substr(0, 12);
}

std::string accessKeyIn(const std::string& hash);  // of an S3 key, or the tokenHash() of its secret
std::optional<std::string> hashOfAccessKey(std::string_view accessKey);  // nothing: it is malformed
// The stored name of an S3 key. It is the SHA-256 of nothing known, so no Bearer token leads there.

std::string rightsText(const Identity& identity);  // like "write,no-history"

enum class TokenKind { HTTP, S3 };
Task<std::string> createToken(State& state, Identity identity, uint64_t lifeSec, uint32_t byUid,
                              TokenKind kind = TokenKind::HTTP);
// Returns the secret: "dfs_" and 160 random bits. lifeSec 0: for ever. It reads /etc, blocking.
Task<std::string> deriveToken(State& state, Token parent, TokenRequest wanted, uint64_t patienceMs);
// Likewise. 403: more than the parent has. 400, 409: a bound above. The path need not exist.

Task<std::optional<Token>> findToken(State& state, std::string hash);  // only a valid one
Task<std::string> s3SecretOf(State& state, std::string hash);          // empty: there is none
Task<std::vector<Token>> listTokens(State& state);
// Oldest first; with expired ones, but without those that have a revoked ancestor.
Task<void> revokeTokens(State& state, std::set<std::string> hashes, uint32_t byUid);
// And their descendants. Each call reads all tokens.
Task<void> removeOrphanedTokens(State& state);
// Descendants and S3 secrets that an interrupted revocation has left behind.

}  // namespace dfs::gateway
