#include "tools/gateway/state/identity.h"

#include "common/text/split.h"
#include "tools/gateway/http/errors.h"
#include "tools/gateway/http/fields.h"
#include "tools/gateway/http/refusal.h"
#include "tools/gateway/state/accounts.h"

namespace dfs::gateway {
namespace {

std::optional<Caller> parseIds(std::string_view text) {
  auto uid = parseNumber(takeUntil(text, ':'));
  Caller caller;
  for (auto item : itemsOf(text)) {
    auto gid = parseNumber(item);
    if (!gid || *gid >= UINT32_MAX) return {};
    caller.groups.push_back(static_cast<uint32_t>(*gid));
  }
  if (!uid || *uid >= UINT32_MAX || caller.groups.empty()) return {};
  caller.uid = static_cast<uint32_t>(*uid);
  caller.gid = caller.groups.front();
  return caller;
}

}  // namespace

Identity identityOf(const std::string& user) {
  auto caller = user.find(':') == user.npos ? lookUpAccount(user).caller : parseIds(user);
  if (!caller)
    refuse(400, "this machine has no user \"" + user + "\"; name one, or give UID:GID[,GID...]");
  if (caller->uid == 0)
    refuse(
        400,
        "root access over HTTP is not allowed; name another user, and give that user a directory");
  return {user, *caller};
}

Names subtreeOf(const std::string& path) {
  auto names = split(path, '/');
  for (auto& name : names) checkName(name);
  return names;
}

Task<Tree> treeOf(TreeHost& host, const Identity& identity) {
  Tree tree(host, identity.caller);
  for (auto& name : identity.subtree) {
    auto named = co_await must(tree.find(name, LastLink::KEEP));
    if (named.isSymlink())
      refuse(403, "the path of the directory to serve holds a symbolic link; name its real path");
    tree = co_await must(tree.below(name));
    auto entered = co_await must(tree.find("/"));
    if (entered->ino != named->ino) refuse(503, "your directory was just replaced; try again");
  }
  if (!identity.history) tree.hideHistory();
  co_return tree;
}

Query valuesOf(const Identity& identity, bool hasParent) {
  auto& caller = identity.caller;
  auto ids = std::to_string(caller.uid) + ":" + std::to_string(caller.gid);
  for (auto gid : caller.groups) {
    if (gid != caller.gid) ids += "," + std::to_string(gid);
  }
  // A gateway that knows only version 1 would show the history, so it must refuse such a token.
  // One without version 3 would accept a token whose parent is revoked.
  const char* version = hasParent ? "3" : identity.history ? "1" : "2";
  return {{"v", version},
          {"admin", identity.admin ? "yes" : "no"},
          {"history", identity.history ? "yes" : "no"},
          {"user", identity.user},
          {"ids", ids},
          {"path", pathOf(identity.subtree)},
          {"may", identity.readOnly ? "read" : "write"}};
}

std::optional<Identity> identityIn(Query values) {
  auto caller = parseIds(values["ids"]);
  bool known = values["v"] == "1" || values["v"] == "2" || values["v"] == "3";
  if (!known || !caller || caller->uid == 0 || values["path"].empty()) return {};
  return Identity{values["user"],
                  *caller,
                  split(values["path"], '/'),
                  values["may"] != "write",
                  values["v"] == "1" || values["history"] == "yes",
                  values["admin"] == "yes"};
}

}  // namespace dfs::gateway
