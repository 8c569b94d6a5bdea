#include "tools/gateway/state/user_names.h"

#include "tools/gateway/http/fields.h"
#include "tools/gateway/state/accounts.h"

namespace dfs::gateway {
namespace {

constexpr uint64_t kNameLookupMs = 5'000;
constexpr size_t kNameLookupsMax = 16;
constexpr size_t kNamesPerLookupMax = 1000;

NamesByUid lookUpUserNames(const std::set<uint32_t>& uids) {
  NamesByUid names;
  for (size_t count = 0; auto uid : uids) {
    if (++count > kNamesPerLookupMax) break;
    if (auto name = lookUpUserName(uid); !name.empty()) names[uid] = name;
  }
  return names;
}

}  // namespace

std::string nameOrUid(const NamesByUid& names, uint32_t uid) {
  return names.contains(uid) ? names.at(uid) : "uid " + std::to_string(uid);
}

template <typename T> kj::Promise<std::optional<T>> UserNames::ask(kj::Function<T()> lookup) {
  if (pending_ == kNameLookupsMax) return std::optional<T>();
  ++pending_;
  auto answer = thread_.run(kj::mv(lookup))
                    .then([](T found) { return std::optional<T>(kj::mv(found)); })
                    .fork();
  lookups_.add(answer.addBranch().ignoreResult().attach(kj::defer([this]() { --pending_; })));
  auto late = clock_.sleep(kNameLookupMs);
  return answer.addBranch().exclusiveJoin(late.then([]() { return std::optional<T>(); }));
}

Task<NamesByUid> UserNames::of(std::set<uint32_t> uids) {
  if (uids.empty()) co_return NamesByUid();
  auto lookup = ask<NamesByUid>([uids]() { return lookUpUserNames(uids); });
  auto found = co_await kj::mv(lookup);
  auto names = found.value_or(NamesByUid());
  for (auto& [uid, name] : logins_.tokenUsers()) {
    if (uids.contains(uid) && !(logins_.hasSiteAccounts() && names.contains(uid)))
      names[uid] = name;
  }
  co_return names;
}

Task<uint32_t> UserNames::uidOf(std::string nameOrNumber) {
  auto number = parseNumber(nameOrNumber);
  if (number && *number < UINT32_MAX) co_return uint32_t(*number);
  for (auto& [uid, name] : logins_.tokenUsers()) {
    if (!logins_.hasSiteAccounts() && name == nameOrNumber) co_return uint32_t(uid);
  }
  auto lookup = ask<Account>([nameOrNumber]() { return lookUpAccount(nameOrNumber); });
  auto account = co_await kj::mv(lookup);
  if (!account || account->failed)
    refuse(503, "the gateway's user database does not answer; give the uid");
  if (!account->caller) refuse(400, "the gateway knows no user " + nameOrNumber + "; give the uid");
  co_return account->caller->uid;
}

}  // namespace dfs::gateway
