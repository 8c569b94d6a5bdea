// /.dfs/tokens: a token manages those that were created with it, and no other token of its user,
// since it may have been handed to a program or a guest.

#include "tools/gateway/routes/json.h"
#include "tools/gateway/routes/routes.h"
#include "tools/gateway/state/browser_logins.h"

namespace dfs::gateway {
namespace {

Task<std::vector<Token>> managedTokens(Call& call) {
  // The caller's own comes first.
  auto own = co_await tokenBehind(call.services.state, call.secret);
  auto tokens = co_await listTokens(call.services.state);
  std::erase_if(tokens, [&](auto& one) { return !one.descendsFrom(own.hash); });
  tokens.insert(tokens.begin(), kj::mv(own));
  co_return tokens;
}

Task<Response> getTokens(Call& call) {
  auto tokens = co_await managedTokens(call);
  std::vector<page::TokenRow> rows;
  for (auto& token : tokens) {
    auto& who = token.identity;
    if (!isWithin(who.subtree, call.identity.subtree)) continue;
    Names path(who.subtree.begin() + call.identity.subtree.size(), who.subtree.end());
    rows.push_back({tokenId(token.hash), token.label, pathOf(path), !who.readOnly, who.history,
                    who.admin, token.created, token.expires,
                    token.hasExpired(call.services.state.nowSec()), rows.empty()});
  }
  if (!wantsHtml(call.request)) co_return Response(200, kJsonType, jsonTokens(rows));
  co_return Response(200, kHtmlType, page::tokens(call.pageContext(), rows));
}

Task<void> checkTokenDirectory(Call& call, Names path) {
  auto found = co_await call.tree.find(pathOf(path) + "/");
  if (leadsNowhere(found.err())) refuse(404, "there is no folder " + pathOf(path));
  must(found.err());
  auto identity = call.identity;
  identity.subtree = call.inCluster(path);
  co_await treeOf(call.tree.host(), identity);
}

Task<Response> postToken(Call& call) {
  auto form = co_await call.readForm("label, path, write, history, admin, for");
  auto path = subtreeOf(call.typedName(form.exact("path")));
  TokenRequest wanted{form.text("label"),
                      kj::mv(path),
                      form.flag("write"),
                      form.flag("history"),
                      form.flag("admin").value_or(false),
                      form.seconds("for")};
  co_await checkTokenDirectory(call, wanted.path);
  auto& state = call.services.state;
  auto own = co_await tokenBehind(state, call.secret);
  auto secret = co_await deriveToken(state, kj::mv(own), kj::mv(wanted), call.services.patienceMs);
  auto id = tokenId(tokenHash(secret));
  auto response = wantsHtml(call.request)
                      ? Response(201, kHtmlType, page::createdToken(call.pageContext(), secret))
                      : Response(201, kJsonType, jsonCreatedToken(id, secret));
  response.add("Cache-Control", "no-store");
  co_return response;
}

Task<Response> deleteToken(Call& call, std::string id) {
  auto tokens = co_await managedTokens(call);
  // Many people may share one.
  if (call.identity.readOnly && id == tokenId(tokens.front().hash))
    refuse(403, "a read-only token cannot revoke itself; ask the person who created it");
  for (auto& token : tokens) {
    if (tokenId(token.hash) != id) continue;
    std::set<std::string> hashes{token.hash};
    co_await revokeTokens(call.services.state, kj::mv(hashes), call.identity.caller.uid);
    co_return Response(204);
  }
  refuse(404, "no such token was created with yours");
}

}  // namespace

Task<Response> routeTokens(Call& call) {
  auto& names = call.target.names;
  auto& method = call.request.method;
  bool reads = method == "GET" || method == "HEAD";
  if (names.size() == 2 && !call.target.endsInSlash && (reads || method == "POST")) {
    if (call.secret.empty()) refuse(401, "log in to manage tokens");
    return reads ? getTokens(call) : postToken(call);
  }
  if (names.size() == 3 && method == "DELETE") return deleteToken(call, names[2]);
  refuse(reads || method == "PROPFIND" ? 404 : 403,
         "use GET or POST /.dfs/tokens, or DELETE /.dfs/tokens/ID");
}

}  // namespace dfs::gateway
