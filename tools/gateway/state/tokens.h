#pragma once
// Tokens are secrets that stand for an identity. The cluster keeps only their SHA-256, except for
// S3 keys, whose secrets it stores.
//
// Thread: the loop's. Errors: thrown as a Refusal.
// Invariants:
//   1. Nothing is cached here, so once revokeTokens() has resolved no gateway finds the token.
//   2. A token that was created with another token, its parent, is valid only while the parent is,
//      and has no directory, right or lifetime beyond the parent's.

#include "tools/gateway/state/identity.h"
#include "tools/gateway/state/state.h"

#include <set>

namespace dfs::gateway {

inline constexpr size_t kTokenAncestorsMax = 4;

// Descendants are counted by level, so that a token cannot use up what its creator may create:
inline constexpr size_t kTokensPerLevelMax = 100;
// The limit below a token from `dfs token create`.

inline constexpr size_t kTokensPerBranchLevelMax = 10;  // The limit below any other token.
inline constexpr size_t kTokenLabelBytesMax = 64;
inline constexpr const char* kMovedAccountSuffix = ".moved";
// Ends the name of a record in Shelf::ACCOUNTS for an account that has moved from /etc/passwd to a
// directory service.

struct Token {
  std::string hash;
  Identity identity;
  int64_t created = 0;  // In seconds since 1970.
  int64_t expires = 0;  // Zero means never.

  // For a token of a user name, these two give the userDatabaseId() of the machine that made it,
  // and whether that machine had the account in /etc/passwd:
  std::string database;  // Empty if it is not known.
  bool inPasswdFile = false;
  std::string label;
  std::vector<std::string> ancestors;  // Their hashes, from the first ancestor to the parent.
  bool isS3Key = false;                // If set, `hash` comes from hashOfAccessKey().

  const std::string& origin() const { return ancestors.empty() ? hash : ancestors.front(); }
  bool descendsFrom(const std::string& other) const;
  bool hasExpired(int64_t nowSec) const { return expires != 0 && expires <= nowSec; }
};

struct TokenRequest {
  // A request for a new token, relative to its parent. What is omitted is inherited.
  std::string label;
  Names path;
  std::optional<bool> write, history;
  bool admin = false;
  std::optional<uint64_t> lifeSec;
};

std::string tokenHash(std::string_view secret);
// Returns the token's stored name, its SHA-256 in lower-case hex.

inline std::string tokenId(const std::string& hash) {  // The short id by which people name a token.
  return hash.substr(0, 12);
}

std::string accessKeyIn(const std::string& hash);
// Takes the stored name of an S3 key, or the tokenHash() of its secret.

std::optional<std::string> hashOfAccessKey(std::string_view accessKey);
// Returns the stored name of an S3 key, or nothing if the access key is malformed. No known secret
// has that name as its SHA-256, so no Bearer token leads to it.

std::string rightsText(const Identity& identity);  // For example "write,no-history".

enum class TokenKind { HTTP, S3 };
Task<std::string> createToken(State& state, Identity identity, uint64_t lifeSec, uint32_t byUid,
                              TokenKind kind = TokenKind::HTTP);
// Returns the secret, which is "dfs_" and 160 random bits. A `lifeSec` of zero means that the token
// never expires. The call blocks while it reads /etc.

Task<std::string> deriveToken(State& state, Token parent, TokenRequest wanted, uint64_t patienceMs);
// Returns the secret of a new child of `parent`. Refuses with 403 if `wanted` asks for more than
// the parent has, and with 400 or 409 if it exceeds one of the limits above. The path need not
// exist.

Task<std::optional<Token>> findToken(State& state, std::string hash);
// Returns only a valid token.

Task<std::string> s3SecretOf(State& state, std::string hash);  // Empty if there is no secret.
Task<std::vector<Token>> listTokens(State& state);
// Returns the oldest token first. It includes expired tokens, but not those that have a revoked
// ancestor.

Task<void> revokeTokens(State& state, std::set<std::string> hashes, uint32_t byUid);
// Also revokes their descendants. Each call reads all tokens.

Task<void> removeOrphanedTokens(State& state);
// Removes the descendants and S3 secrets that an interrupted revocation has left behind.

}  // namespace dfs::gateway
