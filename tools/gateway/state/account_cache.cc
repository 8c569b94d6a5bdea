#include "tools/gateway/state/account_cache.h"

#include "tools/gateway/state/accounts.h"

namespace dfs::gateway {
namespace {

std::optional<AccountState> accountStateOf(const Identity& identity) {
  auto account = lookUpAccount(identity.user);
  if (account.failed) return {};
  auto uid = identity.caller.uid;
  if (account.caller && account.caller->uid != uid) account = {};
  return AccountState{kj::mv(account.caller), !isInPasswdFile(identity.user, uid).value_or(true),
                      account.isExpired};
}

}  // namespace

Task<std::optional<AccountState>> AccountCache::find(std::string key, Identity identity,
                                                     uint64_t ageMsMax) {
  auto nowMs = clock_.bootMs();
  auto& entry = entries_[key];
  if (!entry.pending && (!entry.state || nowMs - entry.askedMs >= kAccountFreshMs)) {
    entry.pending = true;
    lookups_.add(renew(key, kj::mv(identity)));
  }
  if (entry.state && nowMs - entry.askedMs < ageMsMax) co_return entry.state;
  kj::Promise<void> answer = renewed(key);
  co_await answer.exclusiveJoin(clock_.sleep(patienceMs_));
  auto& latest = entries_[key];
  if (latest.askedMs + kAccountStaleMs <= nowMs) co_return std::nullopt;
  co_return latest.state;
}

void AccountCache::dropStale() {
  auto nowMs = clock_.bootMs();
  std::erase_if(entries_, [nowMs](const auto& one) {
    return !one.second.pending && nowMs - one.second.askedMs >= kAccountStaleMs;
  });
}

Task<void> AccountCache::renew(std::string key, Identity identity) {
  auto askedMs = clock_.bootMs();
  auto lookup = threads_.run([identity]() { return accountStateOf(identity); });
  auto tried = co_await attempt(kj::mv(lookup));
  auto state = kj::mv(tried.value).orDefault(std::optional<AccountState>());
  auto& entry = entries_[key];
  entry.pending = false;
  if (state) entry = {kj::mv(state), askedMs};
  answered_.wake();
}

Task<void> AccountCache::renewed(std::string key) {
  while (entries_[key].pending) co_await answered_.next();
}

}  // namespace dfs::gateway
