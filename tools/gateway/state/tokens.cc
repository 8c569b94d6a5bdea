#include "tools/gateway/state/tokens.h"

#include "common/crypto/secrets.h"
#include "tools/gateway/http/fields.h"
#include "tools/gateway/state/accounts.h"

#include <kj/encoding.h>

#include <algorithm>

namespace dfs::gateway {
namespace {

constexpr size_t kTokenBytes = 20;

std::optional<Token> tokenIn(Record record) {
  auto created = parseNumber(record.values["created"]);
  auto expires = parseNumber(record.values["expires"]);
  auto identity = identityIn(record.values);
  if (!identity || !created || !expires) return {};
  return Token{kj::mv(record.name), kj::mv(*identity),         int64_t(*created),
               int64_t(*expires),   record.values["database"], record.values["passwd"] == "yes"};
}

}  // namespace

std::string tokenHash(std::string_view secret) {
  return kj::encodeHex(asBytes(sha256(secret))).cStr();
}

Task<std::string> createToken(State& state, Identity identity, uint64_t lifeSec) {
  co_await treeOf(state.tree().host(), identity);
  auto secret = std::string("dfs_") + kj::encodeHex(asBytes(newSecret(kTokenBytes))).cStr();
  Record record{tokenHash(secret), valuesOf(identity)};
  record.values["created"] = std::to_string(state.nowSec());
  record.values["expires"] = std::to_string(lifeSec == 0 ? 0 : state.nowSec() + lifeSec);
  if (identity.isNamed()) {
    record.values["database"] = userDatabaseId();
    if (isInPasswdFile(identity.user, identity.caller.uid).value_or(false))
      record.values["passwd"] = "yes";
  }

  co_await state.prepare();
  co_await state.write(Shelf::TOKENS, kj::mv(record));
  co_await state.sync();
  co_return secret;
}

Task<std::optional<Token>> findToken(State& state, std::string secret) {
  auto hash = tokenHash(secret);
  auto values = co_await state.read(Shelf::TOKENS, hash);
  if (!values) co_return std::nullopt;
  auto token = tokenIn({kj::mv(hash), kj::mv(*values)});
  if (!token || (token->expires != 0 && token->expires <= state.nowSec())) co_return std::nullopt;
  co_return token;
}

Task<std::vector<Token>> listTokens(State& state) {
  std::vector<Token> tokens;
  auto top = co_await state.tree().find(kStateName, LastLink::KEEP);
  if (top.err() == Errno::NO_ENT) co_return tokens;  // to look makes nothing
  auto records = co_await state.readAll(Shelf::TOKENS);
  for (auto& record : records) {
    if (auto token = tokenIn(kj::mv(record))) tokens.push_back(kj::mv(*token));
  }
  std::sort(tokens.begin(), tokens.end(), [](auto& a, auto& b) { return a.created < b.created; });
  co_return tokens;
}

Task<void> revokeToken(State& state, std::string hash) {
  co_await state.erase(Shelf::TOKENS, hash);
  co_await state.sync();
  auto deleted = co_await state.read(Shelf::ACCOUNTS, hash);
  if (deleted) co_await state.erase(Shelf::ACCOUNTS, kj::mv(hash));
}

}  // namespace dfs::gateway
