#include "tools/gateway/state/tokens.h"

#include "common/cluster/s3_secret.h"
#include "common/crypto/secrets.h"
#include "common/text/split.h"
#include "common/text/time_text.h"
#include "fuse-client/vfs/past.h"
#include "tools/gateway/http/fields.h"
#include "tools/gateway/state/accounts.h"
#include "tools/gateway/state/turn.h"

#include <kj/encoding.h>

#include <algorithm>
#include <set>

namespace dfs::gateway {
namespace {

constexpr size_t kTokenBytes = 20;
constexpr size_t kAccessKeyDigits = 24, kTokenHashDigits = 64;

std::optional<Token> tokenIn(Record record) {
  auto created = parseNumber(record.values["created"]);
  auto expires = parseNumber(record.values["expires"]);
  auto identity = identityIn(record.values);
  if (!identity || !created || !expires) return {};
  return Token{kj::mv(record.name),         kj::mv(*identity),
               int64_t(*created),           int64_t(*expires),
               record.values["database"],   record.values["passwd"] == "yes",
               record.values["label"],      split(record.values["ancestors"], '.'),
               record.values["s3"] == "yes"};
}

Task<std::string> storeToken(State& state, Token token, uint32_t byUid,
                             TokenKind kind = TokenKind::HTTP) {
  auto secret = std::string("dfs_") + kj::encodeHex(asBytes(newSecret(kTokenBytes))).cStr();
  Record record{tokenHash(secret), valuesOf(token.identity, !token.ancestors.empty())};
  if (kind == TokenKind::S3) {
    record.name = hashOfAccessKey(accessKeyIn(record.name)).value_or("");
    record.values["s3"] = "yes";
  }
  // Apart from the token's record, which the audit log prints.
  Record key{record.name, {{kS3SecretField, secret}}};
  record.values["created"] = std::to_string(token.created);
  record.values["expires"] = std::to_string(token.expires);
  if (!token.database.empty()) record.values["database"] = token.database;
  if (token.inPasswdFile) record.values["passwd"] = "yes";
  if (!token.label.empty()) record.values["label"] = token.label;
  for (auto& hash : token.ancestors) {
    auto& list = record.values["ancestors"];
    list += (list.empty() ? "" : ".") + hash;
  }
  co_await state.write(Shelf::TOKENS, kj::mv(record), byUid);
  if (kind == TokenKind::S3) co_await state.write(Shelf::KEYS, kj::mv(key));
  co_await state.sync();
  co_return secret;
}

Task<std::vector<Token>> storedTokens(State& state) {
  std::vector<Token> tokens;
  auto top = co_await state.tree().find(kStateName, LastLink::KEEP);
  if (top.err() == Errno::NO_ENT) co_return tokens;  // to look makes nothing
  auto records = co_await state.readAll(Shelf::TOKENS);
  for (auto& record : records) {
    if (auto token = tokenIn(kj::mv(record))) tokens.push_back(kj::mv(*token));
  }
  co_return tokens;
}

Task<bool> tokensExist(State& state, std::vector<std::string> hashes) {
  for (auto& hash : hashes) {
    auto values = co_await state.read(Shelf::TOKENS, hash);
    if (!values) co_return false;
  }
  co_return true;
}

Identity narrowedIdentity(Identity identity, const TokenRequest& wanted) {
  bool write = wanted.write.value_or(!identity.readOnly);
  bool history = wanted.history.value_or(identity.history);
  bool entersHistory = std::ranges::count(wanted.path, kSnapName) != 0;
  if (write && identity.readOnly)
    refuse(403, "your token may only read, so a new one cannot write");
  if ((history || entersHistory) && !identity.history)
    refuse(403, "your token has no access to history, so a new one cannot have it");
  if (wanted.admin && !identity.admin)
    refuse(403, "only an administrator's token can create another");
  if (wanted.admin && !wanted.path.empty())
    refuse(400, "an administrator's token covers the whole cluster; give / as its folder");
  identity.subtree = joined(identity.subtree, wanted.path);
  identity.readOnly = !write;
  identity.history = history;
  identity.admin = wanted.admin;
  return identity;
}

Token childToken(const Token& parent, const TokenRequest& wanted, int64_t nowSec) {
  if (wanted.label.size() > kTokenLabelBytesMax)
    refuse(400, "a label may have " + std::to_string(kTokenLabelBytesMax) + " bytes at most");
  auto child = parent;
  child.identity = narrowedIdentity(parent.identity, wanted);
  child.label = wanted.label;
  child.created = nowSec;
  if (wanted.lifeSec) child.expires = nowSec + int64_t(*wanted.lifeSec);
  if (parent.expires != 0 && child.expires > parent.expires) {
    refuse(403, "a new token cannot outlast yours, which expires at " + isoTime(parent.expires) +
                    "; give a shorter time, or none");
  }
  child.ancestors.push_back(parent.hash);
  if (child.ancestors.size() > kTokenAncestorsMax)
    refuse(409, "this chain of tokens is too long; use the token that created yours");
  return child;
}

Task<void> makeRoomForToken(State& state, Token child) {
  auto level = co_await listTokens(state);
  std::erase_if(level, [&](auto& one) { return one.ancestors.size() != child.ancestors.size(); });
  // From the parent up: room below one ancestor is also room below those above it.
  for (size_t i = child.ancestors.size(); i-- > 0;) {
    size_t count = 0;
    std::set<std::string> expired;
    for (auto& one : level) {
      if (one.ancestors[i] != child.ancestors[i]) continue;
      ++count;
      if (one.hasExpired(child.created)) expired.insert(one.hash);
    }
    if (count < (i == 0 ? kTokensPerLevelMax : kTokensPerBranchLevelMax)) continue;
    if (!expired.empty())
      co_return co_await revokeTokens(state, kj::mv(expired), child.identity.caller.uid);
    if (i + 1 < child.ancestors.size())
      refuse(409, "there are too many tokens at this level; use the token that created yours");
    refuse(409, "your token has created " + std::to_string(count) + " tokens already; revoke some");
  }
}

}  // namespace

std::string tokenHash(std::string_view secret) {
  return kj::encodeHex(asBytes(sha256(secret))).cStr();
}

std::string accessKeyIn(const std::string& hash) {
  return hash.substr(0, kAccessKeyDigits);
}

std::optional<std::string> hashOfAccessKey(std::string_view accessKey) {
  if (accessKey.size() != kAccessKeyDigits ||
      accessKey.find_first_not_of("0123456789abcdef") != std::string_view::npos)
    return {};
  return std::string(accessKey) + std::string(kTokenHashDigits - kAccessKeyDigits, '0');
}

bool Token::descendsFrom(const std::string& other) const {
  return std::ranges::count(ancestors, other) != 0;
}

std::string rightsText(const Identity& identity) {
  return std::string(identity.readOnly ? "read" : "write") +
         (identity.history ? "" : ",no-history") + (identity.admin ? ",admin" : "");
}

Task<std::string> createToken(State& state, Identity identity, uint64_t lifeSec, uint32_t byUid,
                              TokenKind kind) {
  co_await treeOf(state.tree().host(), identity);
  Token token;
  token.created = state.nowSec();
  token.expires = lifeSec == 0 ? 0 : token.created + int64_t(lifeSec);
  if (identity.isNamed()) {
    token.database = userDatabaseId();
    token.inPasswdFile = isInPasswdFile(identity.user, identity.caller.uid).value_or(false);
  }
  token.identity = kj::mv(identity);
  co_await state.prepare();
  co_return co_await storeToken(state, kj::mv(token), byUid, kind);
}

Task<std::string> deriveToken(State& state, Token parent, TokenRequest wanted,
                              uint64_t patienceMs) {
  auto child = childToken(parent, wanted, state.nowSec());
  std::vector<std::string> subjects{"tokens of " + child.origin()};
  auto turn = co_await takeTurn(state, kj::mv(subjects), patienceMs);
  co_await makeRoomForToken(state, child);
  co_return co_await storeToken(state, kj::mv(child), parent.identity.caller.uid);
}

Task<std::optional<Token>> findToken(State& state, std::string hash) {
  auto values = co_await state.read(Shelf::TOKENS, hash);
  if (!values) co_return std::nullopt;
  auto token = tokenIn({kj::mv(hash), kj::mv(*values)});
  if (!token || token->hasExpired(state.nowSec())) co_return std::nullopt;
  bool isValid = co_await tokensExist(state, token->ancestors);
  if (!isValid) co_return std::nullopt;
  co_return token;
}

Task<std::string> s3SecretOf(State& state, std::string hash) {
  auto values = co_await state.read(Shelf::KEYS, kj::mv(hash));
  co_return values ? (*values)[kS3SecretField] : "";
}

Task<std::vector<Token>> listTokens(State& state) {
  auto tokens = co_await storedTokens(state);
  std::set<std::string> hashes;
  for (auto& token : tokens) hashes.insert(token.hash);
  std::erase_if(tokens, [&](auto& token) {
    return !std::ranges::all_of(token.ancestors, [&](auto& hash) { return hashes.contains(hash); });
  });
  std::sort(tokens.begin(), tokens.end(), [](auto& a, auto& b) {
    return std::pair(a.created, a.ancestors.size()) < std::pair(b.created, b.ancestors.size());
  });
  co_return tokens;
}

Task<void> revokeTokens(State& state, std::set<std::string> hashes, uint32_t byUid) {
  for (auto& hash : hashes) co_await state.erase(Shelf::TOKENS, hash, byUid);
  co_await state.sync();
  for (auto& hash : hashes) {
    auto secret = co_await s3SecretOf(state, hash);
    if (!secret.empty()) co_await state.erase(Shelf::KEYS, hash);
    std::array names{hash, hash + kMovedAccountSuffix};
    for (auto& name : names) {
      auto fact = co_await state.read(Shelf::ACCOUNTS, name);
      if (fact) co_await state.erase(Shelf::ACCOUNTS, name);
    }
  }
  auto tokens = co_await storedTokens(state);
  for (auto& token : tokens) {
    bool ends =
        std::ranges::any_of(token.ancestors, [&](auto& one) { return hashes.contains(one); });
    if (ends) co_await state.erase(Shelf::TOKENS, token.hash, byUid);
  }
}

Task<void> removeOrphanedTokens(State& state) {
  auto tokens = co_await storedTokens(state);
  for (auto& token : tokens) {
    // Not by the list, which may lack a parent that was created while it was read.
    bool isValid = co_await tokensExist(state, token.ancestors);
    if (!isValid) co_await state.erase(Shelf::TOKENS, token.hash);
  }
  auto keys = co_await state.readAll(Shelf::KEYS);
  for (auto& key : keys) {
    auto token = co_await state.read(Shelf::TOKENS, key.name);
    if (!token) co_await state.erase(Shelf::KEYS, key.name);
  }
}

}  // namespace dfs::gateway
