#pragma once
// As whom a token acts now. One that was made for a user name follows that account, if this machine
// has the site's accounts (../README.md); otherwise it keeps the ids that it was made with.
//
// Thread: the loop's. Owner: the gateway; it outlives its promises. Errors: refusals.
// Invariant: a token never acts with another uid than the one it was made with.

#include "tools/gateway/state/account_cache.h"
#include "tools/gateway/state/tokens.h"

namespace dfs::gateway {

class Logins {
 public:
  Logins(State& state, std::optional<Identity> anonymous, uint64_t patienceMs);

  Task<Identity> identify(std::string secret);
  // An empty secret is the anonymous user's. 401: the token or its account is gone. 503: the user
  // database does not answer.

  Task<Token> s3Key(std::string accessKey);  // 401 likewise
  Task<Identity> identityOf(Token token);

  Task<void> survey();
  // Looks at the tokens that nobody presents. To be called every few seconds.

  bool hasSiteAccounts() const { return hasSiteAccounts_; }
  const std::map<uint32_t, std::string>& tokenUsers() const { return tokenUsers_; }
  // By uid, the name in its newest token at the last survey.

 private:
  Task<std::optional<AccountState>> inspect(Token token, uint64_t ageMsMax);
  // Looks its account up, and records what follows from the answer.
  Task<void> record(std::string name);
  bool isFromHere(const Token& token) const { return token.database == database_; }

  State& state_;
  const std::optional<Identity> anonymous_;
  const std::string database_;
  AccountCache accounts_;
  std::map<uint32_t, std::string> tokenUsers_;
  bool hasSiteAccounts_ = false;  // never becomes false again
  bool surveyed_ = false;
  bool hasCheckedExpiry_ = false;
};

}  // namespace dfs::gateway
