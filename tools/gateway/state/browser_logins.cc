#include "tools/gateway/state/browser_logins.h"

#include "common/crypto/secrets.h"
#include "tools/gateway/http/fields.h"
#include "tools/gateway/state/turn.h"

#include <algorithm>

namespace dfs::gateway {
namespace {

// A secret is this prefix, the token's id, and 128 random bits in hexadecimal.
constexpr std::string_view kLoginPrefix = "login_";

std::string loginRecordName(const std::string& secret) {
  return tokenId(secret.substr(kLoginPrefix.size())) + "." + tokenHash(secret);
}

int64_t loginNumber(const Query& values, const char* key) {
  return values.contains(key) ? int64_t(parseNumber(values.at(key)).value_or(0)) : 0;
}

}  // namespace

bool isLoginSecret(std::string_view secret) {
  return secret.starts_with(kLoginPrefix) &&
         secret.find_first_not_of("0123456789abcdef", kLoginPrefix.size()) == secret.npos;
}

std::string tokenIdBehind(const std::string& secret) {
  if (secret.empty()) return "none";
  return tokenId(isLoginSecret(secret) ? secret.substr(kLoginPrefix.size()) : tokenHash(secret));
}

Task<std::string> beginLogin(State& state, std::string hashOfToken, uint64_t patienceMs) {
  std::vector<std::string> subjects{"logins of " + hashOfToken};
  auto turn = co_await takeTurn(state, kj::mv(subjects), patienceMs);
  auto others = co_await state.readAll(Shelf::LOGINS, tokenId(hashOfToken));
  std::erase_if(others, [&](auto& one) { return one.values["token"] != hashOfToken; });
  std::sort(others.begin(), others.end(), [](auto& a, auto& b) {
    return loginNumber(a.values, "serial") > loginNumber(b.values, "serial");
  });
  for (size_t i = kLoginsPerTokenMax - 1; i < others.size(); ++i)
    co_await state.erase(Shelf::LOGINS, others[i].name);

  auto serial = others.empty() ? 1 : loginNumber(others.front().values, "serial") + 1;
  auto secret = std::string(kLoginPrefix) + tokenId(hashOfToken) + newToken();
  Record record{loginRecordName(secret),
                {{"v", "1"},
                 {"token", hashOfToken},
                 {"serial", std::to_string(serial)},
                 {"expires", std::to_string(state.nowSec() + kLoginLifeSec)}}};
  co_await state.write(Shelf::LOGINS, kj::mv(record));
  co_await state.sync();
  co_return secret;
}

Task<void> endLogin(State& state, std::string secret) {
  if (!isLoginSecret(secret)) co_return;
  // Anybody can send a made-up secret, which must cause no write.
  auto login = co_await state.read(Shelf::LOGINS, loginRecordName(secret));
  if (!login) co_return;
  co_await state.erase(Shelf::LOGINS, loginRecordName(secret));
  co_await state.sync();
}

Task<Token> tokenBehind(State& state, std::string secret) {
  auto hash = tokenHash(secret);
  if (isLoginSecret(secret)) {
    auto values = co_await state.read(Shelf::LOGINS, loginRecordName(secret));
    if (!values || (*values)["v"] != "1" || loginNumber(*values, "expires") <= state.nowSec())
      refuse(401, "your login has ended; log in again");
    hash = (*values)["token"];
  }
  auto token = co_await findToken(state, kj::mv(hash));
  if (!token) refuse(401, "this token is unknown, revoked or expired; ask for a new one");
  co_return kj::mv(*token);
}

Task<void> removeEndedLogins(State& state, bool trustsClock) {
  auto records = co_await state.readAll(Shelf::LOGINS);
  for (auto& one : records) {
    if (one.values["v"] != "1") continue;
    auto token = co_await state.read(Shelf::TOKENS, one.values["token"]);
    if (!token || (trustsClock && loginNumber(one.values, "expires") <= state.nowSec()))
      co_await state.erase(Shelf::LOGINS, one.name);
  }
}

}  // namespace dfs::gateway
