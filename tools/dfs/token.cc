// dfs token create|ls|revoke: who may use the gateways of a cluster.

#include "common/host/whole_file.h"
#include "common/net/trust.h"
#include "common/program/command_failure.h"
#include "common/text/name_text.h"
#include "common/text/time_text.h"
#include "tools/dfs/command_table.h"
#include "tools/dfs/place.h"
#include "tools/dfs/verb.h"
#include "tools/files/report.h"
#include "tools/gateway/state/accounts.h"
#include "tools/gateway/state/tokens.h"
#include "tools/transfer/remote.h"

#include <nlohmann/json.hpp>

#include <pwd.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <set>

namespace dfs::gateway {
namespace {

struct TokenArguments {
  std::string word;  // the user, or the token
  std::string user;  // whose tokens are all revoked
  std::string subtree;
  std::string life;
  bool readOnly = false;
  bool noHistory = false;
  bool admin = false;
  bool s3 = false;
  bool json = false;
};

using TokenWork = Task<void> (*)(State& state, const Caller& self, const TokenArguments& a);

bool isOwnedBy(const Identity& identity, const Caller& self) {
  return self.uid == 0 || identity.caller.uid == self.uid;
}

std::string s3Configuration(const std::string& secret, bool asJson) {
  auto accessKey = accessKeyIn(tokenHash(secret));
  if (asJson) {
    nlohmann::ordered_json json{{"schema", 1}, {"accessKey", accessKey}, {"secretKey", secret}};
    return dumped(kj::mv(json), 2);
  }
  return "# For ~/.aws/config. Put your gateway's address in endpoint_url; older clients need "
         "--endpoint-url.\n"
         "[profile dfs]\naws_access_key_id = " +
         accessKey + "\naws_secret_access_key = " + secret +
         "\nendpoint_url = http://127.0.0.1:7471\nregion = us-east-1\n"
         "s3 =\n  addressing_style = path\n  signature_version = s3v4";
}

Task<void> createOne(State& state, const Caller& self, const TokenArguments& a) {
  auto lifeSec = durationCalled("--for", a.life).value_or(0);
  if (lifeSec == 0 && !a.life.empty())
    failCommand(kExitUsage, "--for takes a time like 12h or 90d");
  auto identity = identityOf(a.word);
  if (!isOwnedBy(identity, self))
    failCommand(kExitDenied, "only root can create tokens for other users");
  if (identity.isNamed() && lookUpAccount(a.word).isExpired)
    failCommand(kExitDenied, "the account " + a.word + " has expired; `chage -E -1` renews it");
  if (self.uid != 0) identity.caller = self;  // with no group that it does not have
  identity.subtree = subtreeOf(a.subtree);
  identity.readOnly = a.readOnly;
  identity.history = !a.noHistory;
  identity.admin = a.admin;
  if (a.admin && !identity.subtree.empty())
    failCommand(kExitUsage, "an administrator's token covers the whole cluster; use --path /");
  auto path = pathOf(identity.subtree);
  Tree tree(state.tree().host(), identity.caller);
  auto top = co_await tree.find(path + "/");
  if (!top.ok()) failErrno(path + " in the cluster, for " + a.word, top.err());
  auto writes = co_await tree.may(**top, kToWrite);
  auto secret = co_await createToken(state, identity, lifeSec, self.uid,
                                     a.s3 ? TokenKind::S3 : TokenKind::HTTP);
  std::cout << (a.s3 ? s3Configuration(secret, a.json) : secret) << "\n";
  if (writes != Errno::OK && !a.readOnly && !a.admin) {
    std::cerr << "dfs: " << shown(a.word) << " may not write in " << shown(path)
              << " itself; chown or chmod on a mount changes that\n";
  }
}

nlohmann::ordered_json jsonOf(const Token& token) {
  auto& who = token.identity;
  nlohmann::ordered_json json = {{"id", tokenId(token.hash)},   {"user", who.user},
                                 {"uid", who.caller.uid},       {"groups", who.caller.groups},
                                 {"path", pathOf(who.subtree)}, {"readOnly", who.readOnly},
                                 {"history", who.history},      {"created", isoTime(token.created)},
                                 {"expires", nullptr}};
  if (token.expires != 0) json["expires"] = isoTime(token.expires);
  json["admin"] = who.admin;
  json["accessKey"] = nullptr;
  if (token.isS3Key) json["accessKey"] = accessKeyIn(token.hash);
  json["label"] = token.label;
  json["parent"] = nullptr;
  if (!token.ancestors.empty()) json["parent"] = tokenId(token.ancestors.back());
  return json;
}

Task<void> listAll(State& state, const Caller& self, const TokenArguments& a) {
  auto tokens = co_await listTokens(state);
  auto list = nlohmann::ordered_json::array();
  std::vector<Cells> rows = {{"ID", "USER", "MAY", "CREATED", "EXPIRES", "PATH"}};
  bool showsParents = std::ranges::any_of(tokens, [](auto& one) { return !one.ancestors.empty(); });
  if (showsParents) rows[0].insert(rows[0].end(), {"PARENT", "LABEL"});
  for (auto& token : tokens) {
    auto& who = token.identity;
    if (!isOwnedBy(who, self)) continue;
    list.push_back(jsonOf(token));
    auto may = rightsText(who) + (token.isS3Key ? ",s3" : "");
    rows.push_back({tokenId(token.hash), who.user, may, isoTime(token.created),
                    token.expires == 0 ? "never" : isoTime(token.expires), pathOf(who.subtree)});
    auto parent = token.ancestors.empty() ? "" : tokenId(token.ancestors.back());
    if (showsParents) rows.back().insert(rows.back().end(), {parent, token.label});
  }
  if (a.json) {
    std::cout << dumped(nlohmann::ordered_json{{"schema", 1}, {"tokens", list}}, 2) << "\n";
  } else {
    std::cout << tableText(kj::mv(rows));
  }
}

std::set<uint32_t> uidsOf(const std::string& user, const std::vector<Token>& tokens) {
  // Of an account that is gone: those in its tokens, unless they are another's by now.
  auto account = lookUpAccount(user);
  if (account.caller) return {account.caller->uid};
  std::set<uint32_t> uids;
  for (auto& token : tokens) {
    auto uid = token.identity.caller.uid;
    if (token.identity.isNamed() && token.identity.user == user && getpwuid(uid) == nullptr)
      uids.insert(uid);
  }
  return uids;
}

bool isTokenOf(const Identity& identity, const std::string& user, const std::set<uint32_t>& uids) {
  if (identity.user == user || std::to_string(identity.caller.uid) == user) return true;
  return uids.contains(identity.caller.uid);  // under whatever spelling
}

bool isNamedBy(const Token& token, const std::string& word) {
  return tokenId(token.hash) == word || token.hash == tokenHash(word) ||
         token.hash == hashOfAccessKey(word) ||
         token.hash == hashOfAccessKey(accessKeyIn(tokenHash(word)));
}

Task<void> revokeSome(State& state, const Caller& self, const TokenArguments& a) {
  auto tokens = co_await listTokens(state);
  auto uids = a.user.empty() ? std::set<uint32_t>() : uidsOf(a.user, tokens);
  std::set<std::string> hashes;
  std::string report;
  for (auto& token : tokens) {
    bool meant =
        a.user.empty() ? isNamedBy(token, a.word) : isTokenOf(token.identity, a.user, uids);
    if (!meant || !isOwnedBy(token.identity, self)) continue;
    hashes.insert(token.hash);
    report += "revoked " + tokenId(token.hash) + " of " + shown(token.identity.user) + "\n";
  }
  if (hashes.empty()) {
    failCommand(kExitNotFound, a.user.empty()
                                   ? "there is no such token; `dfs token ls` lists their ids"
                                   : a.user + " has no token; `dfs token ls` lists their users");
  }
  co_await revokeTokens(state, kj::mv(hashes), self.uid);
  std::cout << report;
}

void sortRevokeWords(TokenArguments& a, Where& where) {
  // After --user, the only word is the PATH.
  bool isId =
      a.word.starts_with("dfs_") || (a.word.size() == tokenId(tokenHash("")).size() &&
                                     a.word.find_first_not_of("0123456789abcdef") == a.word.npos);
  if (a.user.empty() ? a.word.empty() : isId || !where.path.empty())
    failCommand(kExitUsage, "give either an id from `dfs token ls`, or --user USER");
  if (!a.user.empty()) where.path = std::exchange(a.word, "");
}

Task<void> asKeeper(Remote& remote, TokenWork work, TokenArguments a) {
  if (remote.env().network.trust()->isRestricted()) {
    failCommand(kExitDenied, "a restricted client cannot manage tokens; do this on a server");
  }
  auto& self = remote.caller();
  auto root = co_await must(remote.vfs().getattr(kRootInode));
  if (self.uid != 0 && self.uid != root.uid) {
    failCommand(kExitDenied,
                "only root and the owner of the cluster's root directory can manage tokens; ask "
                "one of them");
  }
  State state(remote.tree().host());
  co_await work(state, self, a);
}

int exportExpiry() {
  if (geteuid() != 0) failCommand(kExitDenied, "only root can read /etc/shadow; use sudo");
  auto text = accountExpiryText();
  auto directory = std::filesystem::path(kAccountExpiryFile).parent_path();
  if (std::filesystem::create_directories(directory)) chmod(directory.c_str(), 0755);
  // So that the file is never readable by others, nor unreadable for the gateway.
  if (const auto* daemons = getpwnam("dfs")) {
    KJ_SYSCALL(setegid(daemons->pw_gid));
  }
  umask(027);
  replaceFile(kAccountExpiryFile, text);
  return kExitOk;
}

int perform(Where where, TokenWork work, TokenArguments a) {
  if (work == revokeSome) {
    sortRevokeWords(a, where);
    sayIfWholeCluster(where);
  }
  if (a.subtree.empty()) a.subtree = pathInCluster(where);
  Remote remote(findNameservers(where), {}, "dfs token");
  remote.run(kj::Promise<void>(asKeeper(remote, work, kj::mv(a))).catch_([](kj::Exception&& e) {
    auto refusal = refusalIn(e);
    if (!refusal) kj::throwFatalException(kj::mv(e));
    auto status = refusal->status;
    failCommand(status == 400   ? kExitUsage
                : status == 503 ? kExitTimeout
                                : kExitFailed,
                refusal->sentence);
  }));
  return kExitOk;
}

}  // namespace
}  // namespace dfs::gateway

void dfs::addToken(Tool& tool) {
  auto a = std::make_shared<gateway::TokenArguments>();
  auto does = [&tool, a](CLI::App* verb, gateway::TokenWork work) {
    addClusterOptions(tool, verb, false);
    verb->add_option("mount", tool.where.path, "A path inside a mount of the cluster")
        ->type_name("PATH");
    tool.setAction(verb, [&tool, a, work]() { return gateway::perform(tool.where, work, *a); });
  };
  auto token = tool.addFamily("token", "Manage access tokens for `dfs serve`");

  auto create =
      token->add_subcommand("create", "Create a token and print it; it is shown only once");
  create->add_option("user", a->word, "A user of this machine, or UID:GID[,GID...]")->required();
  create
      ->add_option(
          "--path", a->subtree,
          "Cluster directory that the token sees as /; by default PATH, or the whole cluster")
      ->type_name("DIR");
  create->add_flag("--read-only", a->readOnly, "Allow reading only");
  create->add_flag("--no-history", a->noHistory, "Deny access to old versions and deleted files");
  auto* admin = create->add_flag("--admin", a->admin,
                                 "Also show load, and edit quotas, schedules and limits");
  auto* s3 = create
                 ->add_flag("--s3", a->s3,
                            "Create a key pair for `dfs serve s3`, and print a configuration")
                 ->excludes(admin);
  create->add_flag("--json", a->json, "With --s3: print the key pair as JSON")->needs(s3);
  create->add_option("--for", a->life, "Expire after this time, like 12h or 90d")
      ->type_name("TIME");
  does(create, gateway::createOne);

  auto list = token->add_subcommand("ls", "List the tokens, without their secrets");
  list->add_flag("--json", a->json, "Print JSON");
  does(list, gateway::listAll);

  auto revoke = token->add_subcommand("revoke", "Revoke a token on all gateways at once");
  revoke->add_option("id", a->word, "Id from `dfs token ls`, the token itself, or an access key");
  revoke->add_option("--user", a->user, "Instead of an id: all tokens of this user name or uid")
      ->type_name("USER");
  does(revoke, gateway::revokeSome);

  auto* expiry = token->add_subcommand("export-expiry",
                                       "Tell this machine's gateway when local accounts expire");
  tool.setAction(expiry, gateway::exportExpiry);
}
