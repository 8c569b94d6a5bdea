#include "tools/gateway/router.h"

#include "common/text/name_text.h"
#include "tools/gateway/door.h"
#include "tools/gateway/load_routes.h"
#include "tools/gateway/routes/json.h"
#include "tools/gateway/routes/routes.h"

namespace dfs::gateway {
namespace {

constexpr const char* kAllowed =
    "OPTIONS, GET, HEAD, PUT, POST, DELETE, MKCOL, COPY, MOVE, PROPFIND, PROPPATCH, LOCK, UNLOCK";

Task<Response> routeGet(Call& call) {
  if (call.asks("versions")) co_return co_await getVersions(call);
  if (call.asks("deleted")) co_return co_await getDeleted(call);
  if (call.asks("snapshots")) co_return co_await getSnapshots(call);
  if (call.asks("quotas")) co_return co_await getQuotas(call);
  if (call.asks("settings")) co_return co_await getSettings(call);
  if (call.asks("find")) co_return co_await findByName(call);
  if (call.asks("archive")) co_return co_await getArchive(call);
  auto inode = co_await call.find();
  if (inode.isDirectory()) co_return co_await getListing(call, inode);
  if (call.target.endsInSlash) refuse(Errno::NOT_DIR);
  co_return co_await getFile(call, inode);
}

Task<Response> routePost(Call& call) {
  if (call.asks("restore")) return postRestore(call);
  if (call.asks("create-snapshot")) return createSnapshot(call);
  if (call.asks("remove-snapshot")) return removeSnapshot(call);
  if (call.asks("set-quota")) return postQuota(call);
  if (call.asks("set-schedule")) return postSchedule(call);
  if (call.request.fields.has("tus-resumable")) return beginUpload(call);
  if (mainValueOf(call.field("content-type")) == "multipart/form-data") return postForm(call);
  // A ?restore that is misspelt or left out must not empty the file.
  if (!call.target.query.empty()) {
    refuse(400,
           "POST takes ?restore, ?archive, ?create-snapshot, ?remove-snapshot, ?set-quota, "
           "?set-schedule, or a body and no query");
  }
  if (call.request.length == 0 && !call.request.fields.has("content-length"))
    refuse(411, "send the file as the body, or add ?restore");
  return putFile(call);
}

Task<Response> getStatus(Call& call, ClusterWatch& cluster) {
  if (call.target.names.back() == "traffic")
    co_return Response(200, kJsonType, jsonTraffic(cluster.traffic()));
  auto whole = co_await cluster.status();
  auto json = publicStatus(whole, call.identity.subtree.empty());
  if (call.target.names.size() > 1) co_return Response(200, kJsonType, json);
  auto context = call.pageContext();
  context.path = "/";
  co_return Response(200, kHtmlType, page::status(context, json, cluster.traffic()));
}

Task<Response> routeOwn(Call& call, ClusterWatch& cluster) {
  auto& names = call.target.names;
  auto& method = call.request.method;
  if (names.size() == 3 && names[1] == "uploads") return continueUpload(call, names[2]);
  if (isLoadRoute(names)) return answerLoadRoute(call, cluster);
  if (!onlyReads(method)) refuse(403, "the gateway uses the name /.dfs itself; choose another");
  if (!asksForStatus(names) || method == "PROPFIND") refuse(Errno::NO_ENT);
  return getStatus(call, cluster);
}

bool changesByQuery(const Call& call) {
  return call.asks("restore") || call.asks("create-snapshot") || call.asks("remove-snapshot");
}

bool asksForHistory(const Call& call) {
  return call.asks("at") || call.asks("versions") || call.asks("deleted") ||
         call.asks("snapshots") || changesByQuery(call);
}

void checkHistory(const Call& call) {
  if (call.identity.history || !asksForHistory(call)) return;
  refuse(403, call.secret.empty()
                  ? "history needs a token here, or a gateway started with --anonymous-history"
                  : "this token was made with --no-history; use another");
}

void checkChange(const Call& call) {
  if (call.identity.readOnly) {
    refuse(call.secret.empty() ? 401 : 403, "you may only read here; use a token that may write");
  }
  // DELETE /f?at=... must not remove the present file.
  if (call.request.method == "POST" && changesByQuery(call)) return;
  if (asksForHistory(call)) refuse(Errno::RO_FS);
  // Nor must a guess like DELETE /dir/?snapshot=NAME remove the directory.
  if (call.request.method == "DELETE" && (call.asks("snapshot") || call.asks("quota") || call.asks("quotas")))
    refuse(400, "DELETE removes files; for a snapshot, POST ?remove-snapshot=NAME");
  if (call.asks("schedule") || call.asks("schedules"))
    refuse(400, "to change or remove a schedule, POST ?set-schedule");
  if (call.asks("find") || call.asks("settings")) refuse(400, "?find and ?settings take GET");
  if (call.request.method != "POST" && (call.asks("set-quota") || call.asks("set-schedule")))
    refuse(400, "?set-quota and ?set-schedule take POST");
}

constexpr std::pair<std::string_view, Task<Response> (*)(Call&)> kRoutes[] = {
    {"GET", routeGet},
    {"HEAD", routeGet},
    {"PUT", putFile},
    {"POST", routePost},
    {"DELETE", removeName},
    {"MKCOL", makeDirectory},
    {"COPY", copyName},
    {"MOVE", moveName},
    {"PROPFIND", findProperties},
    {"PROPPATCH", patchProperties},
    {"LOCK", lockName},
    {"UNLOCK", unlockName}};

}  // namespace

bool asksForStatus(const std::vector<std::string>& names) {
  return isWithin(names, {kStateName}) &&
         (names.size() == 1 ||
          (names.size() == 2 && (names[1] == "status" || names[1] == "traffic")));
}

Task<Response> route(Call& call, ClusterWatch& cluster) {
  if (isWithin(call.target.names, {kStateName, "tokens"})) return routeTokens(call);
  bool isOwn = isWithin(call.target.names, {kStateName});
  bool downloads = !isOwn && call.request.method == "POST" && call.asks("archive");
  if (!downloads && !onlyReads(call.request.method)) checkChange(call);
  checkHistory(call);
  if (downloads) return getArchive(call);
  if (isOwn) return routeOwn(call, cluster);
  for (auto [method, answer] : kRoutes) {
    if (method == call.request.method) return answer(call);
  }
  refuse(405, std::string("the methods are ") + kAllowed);
}

Response capabilities() {
  Response response(200);
  response.add("Allow", kAllowed);
  response.add("DAV", "1, 2");
  response.add("MS-Author-Via", "DAV");
  response.add("Tus-Version", kTusVersion);
  response.add("Tus-Extension", "creation,expiration,termination");
  return response;
}

Response refusalResponse(const Request& request, const page::Context& context,
                         const Refusal& refusal) {
  auto& [status, sentence, code] = refusal;
  if (wantsHtml(request)) return {status, kHtmlType, page::error(context, status, sentence)};
  if (request.fields["accept"].starts_with(kJsonType))
    return {status, kJsonType, jsonError(status, sentence)};
  return {status, kTextType, shown(sentence) + "\n"};
}

void addCommonFields(const Request& request, Response& response) {
  response.add("X-Content-Type-Options", "nosniff");
  response.add("Vary", "Accept");
  response.addUnlessThere("Cache-Control", "private, no-cache");
  response.addUnlessThere("Content-Security-Policy", page::kContentSecurityPolicy);
  if (response.status == 401 && !usesLoginForm(request))
    response.add("WWW-Authenticate", "Basic realm=\"DFS\"");
  if (response.status == 405) response.add("Allow", kAllowed);
  if (response.status == 503 || response.status == 429) response.add("Retry-After", "5");
  if (request.fields.has("tus-resumable")) {
    response.add("Tus-Resumable", kTusVersion);
    if (response.status == 412) response.add("Tus-Version", kTusVersion);
  }
}

}  // namespace dfs::gateway
