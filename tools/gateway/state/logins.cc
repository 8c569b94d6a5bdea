#include "tools/gateway/state/logins.h"

#include "tools/gateway/state/accounts.h"
#include "tools/gateway/state/browser_logins.h"

namespace dfs::gateway {
namespace {

bool isSiteAccount(const Identity& identity) {
  // Each machine and each image has system accounts of its own.
  constexpr uint32_t kFirstUserUid = 1000, kNobodyUid = 65534;
  auto uid = identity.caller.uid;
  return uid >= kFirstUserUid && uid != kNobodyUid && identity.user != "dfs";
}

[[noreturn]] void refuseLostAccount(const Identity& identity) {
  refuse(401, "the account " + identity.user +
                  " was deleted, or the gateway's machine lacks it; ask for a new token");
}

Identity withAccount(Identity identity, const std::optional<AccountState>& account) {
  if (!account) refuse(503, "the gateway's user database does not answer; try again");
  if (!account->caller) refuseLostAccount(identity);
  if (account->isExpired)
    refuse(401, "the account " + identity.user + " has expired; ask an administrator");
  identity.caller = *account->caller;
  return identity;
}

}  // namespace

Logins::Logins(State& state, std::optional<Identity> anonymous, uint64_t patienceMs)
    : state_(state),
      anonymous_(kj::mv(anonymous)),
      database_(userDatabaseId()),
      accounts_(state.tree().host().env().clock, patienceMs) {}

Task<Identity> Logins::identify(std::string secret) {
  if (secret.empty() && anonymous_) {
    if (!anonymous_->isNamed()) co_return *anonymous_;
    auto account = co_await accounts_.find("", *anonymous_, kAccountStaleMs);
    co_return withAccount(*anonymous_, account);
  }
  auto token = co_await tokenBehind(state_, kj::mv(secret));
  co_return co_await identityOf(kj::mv(token));
}

Task<Token> Logins::s3Key(std::string accessKey) {
  std::optional<Token> token;
  if (auto hash = hashOfAccessKey(accessKey)) token = co_await findToken(state_, *hash);
  if (!token || !token->isS3Key) {
    refuse(
        401,
        "this access key is unknown, revoked or expired; `dfs token create USER --s3` makes one");
  }
  co_return kj::mv(*token);
}

Task<Identity> Logins::identityOf(Token token) {
  if (!token.identity.isNamed()) co_return kj::mv(token.identity);
  auto account = co_await inspect(token, kAccountStaleMs);
  if (!hasSiteAccounts_ && !surveyed_) co_await survey();
  bool exists = account && account->caller;
  bool follows =
      isFromHere(token) || (hasSiteAccounts_ && (exists || isSiteAccount(token.identity)));
  if (!follows) co_return kj::mv(token.identity);
  auto deleted = co_await state_.read(Shelf::ACCOUNTS, token.origin());
  if (deleted) refuseLostAccount(token.identity);
  co_return withAccount(kj::mv(token.identity), account);
}

Task<std::optional<AccountState>> Logins::inspect(Token token, uint64_t ageMsMax) {
  auto account = co_await accounts_.find(token.origin(), token.identity, ageMsMax);
  bool knowsIt = isFromHere(token) || (account && account->caller);
  if (!hasSiteAccounts_ && knowsIt && isSiteAccount(token.identity)) {
    hasSiteAccounts_ = true;
    co_await record(database_);
  }
  if (account && account->caller && !std::exchange(hasCheckedExpiry_, true) &&
      !knowsAccountExpiry())
    KJ_LOG(WARNING,
           "tokens of expired accounts keep working: run `dfs token export-expiry` as root each "
           "minute");
  if (!isFromHere(token) || !token.inPasswdFile || !account || !account->leftPasswdFile)
    co_return account;
  // From a directory's "not found" nothing follows for ever: it may be out of reach.
  if (account->caller) co_await record(token.origin() + kMovedAccountSuffix);
  auto hasMoved = co_await state_.read(Shelf::ACCOUNTS, token.origin() + kMovedAccountSuffix);
  // useradd gives the next user of that name the same uid, more often than not.
  if (!account->caller && !hasMoved) co_await record(token.origin());
  co_return account;
}

Task<void> Logins::survey() {
  accounts_.dropStale();
  if (hasSiteAccounts_) {
    co_await record(database_);  // in case that has failed
  } else {
    auto recorded = co_await state_.read(Shelf::ACCOUNTS, database_);
    if (recorded) hasSiteAccounts_ = true;
  }
  auto tokens = co_await listTokens(state_);
  std::erase_if(tokens, [](auto& token) { return !token.ancestors.empty(); });
  tokenUsers_.clear();
  for (auto& token : tokens) {
    if (token.identity.isNamed()) tokenUsers_[token.identity.caller.uid] = token.identity.user;
  }
  for (auto& token : tokens) {
    bool mayEnd = isFromHere(token) && token.inPasswdFile;
    bool mayProve = !hasSiteAccounts_ && isSiteAccount(token.identity);
    if (!token.identity.isNamed() || !(mayEnd || mayProve)) continue;
    auto account = co_await inspect(token, kAccountFreshMs);
    if (!account) break;  // the others would wait as long
  }
  surveyed_ = true;
}

Task<void> Logins::record(std::string name) {
  // A full cluster must still admit its users. The next survey tries again.
  auto recorded = co_await state_.read(Shelf::ACCOUNTS, name);
  if (recorded) co_return;
  Record fact{kj::mv(name), {{"since", std::to_string(state_.nowSec())}}};
  kj::Promise<void> written = state_.write(Shelf::ACCOUNTS, kj::mv(fact));
  auto synced = written.then([this]() -> kj::Promise<void> { return state_.sync(); });
  auto failure = co_await attempt(kj::mv(synced));
  KJ_IF_MAYBE(e, failure) KJ_LOG(WARNING, "cannot write to /.dfs/accounts", e->getDescription());
}

}  // namespace dfs::gateway
