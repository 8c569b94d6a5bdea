#pragma once
// Decides as whom a token acts now. A token that was made for a user name follows that account, if
// this machine has the site's accounts (../README.md). Otherwise it keeps the ids that it was made
// with.
//
// Thread: the loop's. Owner: the gateway. The object outlives its promises.
// Errors: thrown as a Refusal.
// Invariant: a token never acts with another uid than the one it was made with.

#include "tools/gateway/state/account_cache.h"
#include "tools/gateway/state/tokens.h"

namespace dfs::gateway {

class Logins {
 public:
  Logins(State& state, std::optional<Identity> anonymous, uint64_t patienceMs);

  Task<Identity> identify(std::string secret);
  // An empty secret stands for the anonymous user. Refuses with 401 if the token or its account is
  // gone, and with 503 if the user database does not answer.

  Task<Token> s3Key(std::string accessKey);  // Refuses (401) if the key is not valid.
  Task<Identity> identityOf(Token token);

  Task<void> survey();
  // Checks the accounts of tokens even if nobody presents them. Call it every few seconds.

  bool hasSiteAccounts() const { return hasSiteAccounts_; }
  const std::map<uint32_t, std::string>& tokenUsers() const { return tokenUsers_; }
  // Maps each uid to the name in its newest token, as of the last survey().

 private:
  Task<std::optional<AccountState>> inspect(Token token, uint64_t ageMsMax);
  // Looks up the token's account, and records what follows from the answer.

  Task<void> record(std::string name);
  bool isFromHere(const Token& token) const { return token.database == database_; }

  State& state_;
  const std::optional<Identity> anonymous_;
  const std::string database_;
  AccountCache accounts_;
  std::map<uint32_t, std::string> tokenUsers_;
  bool hasSiteAccounts_ = false;  // Never becomes false again.
  bool surveyed_ = false;
  bool hasCheckedExpiry_ = false;
};

}  // namespace dfs::gateway
