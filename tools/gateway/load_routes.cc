#include "tools/gateway/load_routes.h"

#include "common/text/limit_text.h"
#include "fuse-client/vfs/load_limits.h"
#include "tools/gateway/page/locks.h"
#include "tools/gateway/routes/json.h"

namespace dfs::gateway {
namespace {

LoadGrouping groupingAskedFor(const Call& call) {
  auto by = call.asks("by") ? call.target.query.at("by") : "program";
  if (by == "user") return LoadGrouping::USER;
  if (by == "machine") return LoadGrouping::MACHINE;
  if (by != "program") refuse(400, "use by=program, user or machine");
  return LoadGrouping::PROGRAM;
}

Task<UserNamer> userNamer(Call& call, std::set<uint32_t> uids) {
  auto users = co_await call.services.userNames.of(kj::mv(uids));
  co_return UserNamer([users = kj::mv(users)](uint32_t uid) {
    return users.contains(uid) ? users.at(uid) : std::to_string(uid);
  });
}

Task<Response> getLoad(Call& call, ClusterWatch& cluster, Caller caller) {
  auto grouping = groupingAskedFor(call);
  auto json = co_await cluster.load();
  auto load = viewOfLoad(status::parse<status::ClusterLoad>(json), grouping, std::nullopt);
  auto limits = co_await must(call.tree.vfs().loadLimits().list(kj::mv(caller)));
  std::set<uint32_t> uids;
  for (auto& row : load.rows) uids.insert(row.uid.value_or(kUnknownUid));
  for (auto& entry : limits.entries) uids.insert(entry.limit.uid);
  uids.erase(kUnknownUid);
  auto nameOfUser = co_await userNamer(call, kj::mv(uids));
  if (wantsHtml(call.request))
    co_return Response(200, kHtmlType,
                       page::loadAndLimits(call.pageContext(), load, limits, nameOfUser));
  bool ofLimits = call.target.names.back() == "limits";
  co_return Response(200, kJsonType,
                     ofLimits ? jsonLimits(limits, nameOfUser) : loadJson(load, nameOfUser));
}

Task<Response> getLocks(Call& call, ClusterWatch& cluster) {
  constexpr size_t kLocksShown = 1000;
  std::vector<ListedLock> locks;
  std::set<uint32_t> uids;
  ClusterWatch::LockPage some;
  for (uint64_t above = 0; !some.isLast && locks.size() <= kLocksShown;) {
    some = co_await cluster.locks(above);
    for (auto& lock : some.locks) {
      above = lock.ino;
      if (lock.uid) uids.insert(*lock.uid);
      locks.push_back(kj::mv(lock));
    }
  }
  bool more = locks.size() > kLocksShown;
  if (more) locks.resize(kLocksShown);
  auto nameOfUser = co_await userNamer(call, kj::mv(uids));
  if (wantsHtml(call.request))
    co_return Response(200, kHtmlType,
                       page::fileLocks(call.pageContext(), locks, nameOfUser, more));
  co_return Response(200, kJsonType, locksJson(locks, nameOfUser, more) + "\n");
}

LoadCounts ratesIn(const Form& form) {
  if ((form.text("ops") + form.text("read") + form.text("write")).empty())
    refuse(400, "give a rate for operations (ops), read or write");
  auto rate = [&](const char* field, auto parse, const char* expected) -> uint64_t {
    if (form.text(field).empty()) return 0;
    auto perSec = parse(form.text(field));
    if (!perSec) form.refuseValue(field, expected);
    return *perSec;
  };
  return {rate("ops", parseOperationRate, kOperationRateForms),
          rate("read", parseByteRate, kByteRateForms),
          rate("write", parseByteRate, kByteRateForms)};
}

std::string machineIn(const Call& call, const Form& form) {
  auto typed = form.text("machine"), digits = form.text("machine-hex");
  if (!typed.empty() && !digits.empty()) refuse(400, "give either machine or machine-hex");
  auto name = typed.empty() ? hexDecoded(digits) : call.typedName(typed);
  if (name.find('\0') != name.npos) refuse(400, "machine contains a NUL");
  return name;
}

Task<Response> postLimit(Call& call, Caller caller) {
  auto form = co_await call.readForm("user, machine, machine-hex, ops, read, write, for");
  LoadLimit limit{.machine = machineIn(call, form), .perSec = ratesIn(form)};
  auto forSec = uint32_t(form.seconds("for").value_or(0));
  auto user = form.text("user");
  if (user.empty() == limit.machine.empty()) refuse(400, "name either a user or a machine");
  if (!user.empty()) limit.uid = co_await call.services.userNames.uidOf(user);
  auto err = co_await call.tree.vfs().loadLimits().set(limit, forSec, kj::mv(caller));
  if (err == Errno::INVAL) refuse(400, "the machine's name is too long, or a rate is too high");
  if (err == Errno::OVERFLOW) refuse(409, "there are too many limits; remove some");
  must(err);
  co_return call.changed("/.dfs/load");
}

}  // namespace

bool isLoadRoute(const Names& names) {
  return names == Names{kStateName, "load"} || names == Names{kStateName, "limits"} ||
         names == Names{kStateName, "locks"};
}

Task<Response> answerLoadRoute(Call& call, ClusterWatch& cluster) {
  auto caller = call.administrator();
  auto& method = call.request.method;
  bool reads = method == "GET" || method == "HEAD";
  if (reads && call.target.names.back() == "locks") return getLocks(call, cluster);
  if (reads) return getLoad(call, cluster, kj::mv(caller));
  if (method != "POST" || call.target.names.back() != "limits")
    refuse(405, "use GET, or POST to /.dfs/limits");
  return postLimit(call, kj::mv(caller));
}

}  // namespace dfs::gateway
