#include "tools/gateway/page/account.h"

#include "common/text/time_text.h"
#include "tools/gateway/page/html.h"

namespace dfs::page {
namespace {

constexpr const char* kLoginPage = R"({}<form id="login" class="card" method="post"
action="/.dfs/login?next={}" {}><h1>Please log in</h1>{}
<label>Token<input type="password" name="token" autocomplete="current-password" required autofocus>
</label><button class="primary">Log in</button>
<p class="quiet">You stay logged in for 30 days, or until you log out. An administrator creates your
first token with <code>dfs token create</code>.</p></form>{})";

constexpr const char* kTokensPage = R"({}<h1>Tokens</h1><div id="view">{}</div><h2>New token</h2>
<form class="card fields" {} data-submit="createToken">{}
<button class="primary">Create</button></form>
<p class="quiet">Give each device or program its own token. It acts as you, and ends at the latest
when the token that you are using now expires or is revoked.</p>{})";

constexpr const char* kCreatedTokenPage = R"({}<h1>Your new token</h1>
<p>Copy it now: it is shown only once.</p><p><code id="secret">{}</code></p>
<p><a class="button" href="/.dfs/tokens">Done</a></p>{})";

Row tokenCells(const TokenRow& token) {
  auto name = html("<bdi>{}</bdi> <code>{}</code>", token.label, token.id);
  if (token.current) name += html(R"( <span class="badge ok">In use here</span>)");
  auto rights = std::string(token.write ? "Read, write" : "Read") +
                (token.history ? ", history" : "") + (token.admin ? ", administration" : "");
  auto expires = token.expires == 0 ? Html("Never") : moment(isoTime(token.expires));
  if (token.expired) expires = html(R"(<span class="badge warn">Expired</span>)");
  auto revoke = html(R"(<button class="scripted" data-do="revokeToken" data-id="{}" )"
                     R"(aria-label="Revoke {}">Revoke</button>)",
                     token.id, token.label.empty() ? token.id : token.label);
  return {name,    html("<bdi>{}</bdi>", token.path),
          rights,  moment(isoTime(token.created)),
          expires, token.current && !token.write ? Html() : revoke};
}

Html rightField(const char* label, const char* name) {
  return html(R"(<label>{}<select name="{}"><option value="no">No</option>)"
              R"(<option value="yes">Yes</option></select></label>)",
              label, name);
}

}  // namespace

std::string login(const std::string& nextUrl, const std::string& problem, bool urlIsTyped) {
  auto banner = html(R"(<p id="reason" class="banner critical" role="alert">{}</p>)", problem);
  return html(kLoginPage, pageBegin({}, "Log in"), escapeUrl(nextUrl),
              urlIsTyped ? "data-typed" : "", problem.empty() ? Html() : banner, pageEnd())
      .markup();
}

std::string tokens(const Context& context, const std::vector<TokenRow>& all) {
  std::vector<Row> rows;
  rows.reserve(all.size());
  for (auto& token : all) rows.push_back(tokenCells(token));
  auto fields = textField("Label", "label", "like laptop");
  fields += textField("Folder", "path", "/", "/");
  fields += textField("Expires after", "for", "like 12h or 90d");
  if (context.writable) fields += rightField("May write", "write");
  if (context.seesHistory) fields += rightField("Sees history", "history");
  if (context.administers) fields += rightField("Administers", "admin");
  return html(kTokensPage, pageBegin(context, "Tokens", Section::TOKENS),
              factsTable("Tokens", {"Token", "Folder", "Rights", "Created", "Expires", ""}, rows),
              postTo(context, "/.dfs/tokens"), fields, pageEnd())
      .markup();
}

std::string createdToken(const Context& context, const std::string& secret) {
  return html(kCreatedTokenPage, pageBegin(context, "Tokens", Section::TOKENS), secret, pageEnd())
      .markup();
}

}  // namespace dfs::page
