// ?settings, ?set-quota and ?set-schedule: what an administrator sets on a directory.

#include "common/text/size_parser.h"
#include "fuse-client/vfs/snapshots.h"
#include "tools/gateway/page/escape.h"
#include "tools/gateway/routes/json.h"
#include "tools/gateway/routes/routes.h"
#include "tools/gateway/routes/usage.h"

namespace dfs::gateway {
namespace {

void checkSettingOutcome(Errno err) {
  switch (err) {
    case Errno::INVAL:
      refuse(400, "this value is too large; give a smaller one");
    case Errno::OVERFLOW:
      refuse(409, "the cluster would have too many quotas or schedules; remove some");
    case Errno::BUSY:
      refuse(503, "a client that writes in this directory does not answer; try again");
    default:
      must(err);
  }
}

Task<DirectoryUsage> limitsOn(Call& call, InodeId directory) {
  auto usage = co_await call.tree.vfs().quotas().usage(directory, Quotas::Freshness::COMMITTED);
  checkSettingOutcome(usage.err());
  co_return kj::mv(*usage);
}

std::string settingsUrl(const Names& directory) {
  return urlOf(directory, true) + "?settings";
}

}  // namespace

Task<Response> getSettings(Call& call) {
  auto directory = co_await call.administeredDirectory();
  for (auto& typed : formValues(queryOf(call.request.url), "settings")) {
    if (!typed.empty())
      co_return redirect(
          302, settingsUrl(joined(call.target.names, subtreeOf(page::parseEditable(typed)))));
  }
  auto usage = co_await limitsOn(call, directory->ino);
  auto schedules = co_await must(call.tree.vfs().snapshots().schedules(directory->ino));
  std::set<uint32_t> uids;
  for (auto& one : schedules) uids.insert(one.uid);
  auto users = co_await call.services.userNames.of(kj::mv(uids));
  page::FolderSettings settings{
      treeUsageOf(usage), usage.isDefault, usage.eachLimit.bytes, usage.eachLimit.inodes, {}};
  for (auto& one : schedules)
    settings.schedules.push_back({one.everySec, one.keep,
                                  one.uid == 0 ? "an administrator" : nameOrUid(users, one.uid),
                                  one.paused});
  if (!wantsHtml(call.request))
    co_return Response(200, kJsonType, jsonSettings(call.target.names, settings));
  co_return Response(200, kHtmlType, page::folderSettings(call.pageContext(), settings));
}

Task<Response> postQuota(Call& call) {
  auto caller = call.administrator();
  auto form = co_await call.readForm("set-quota, bytes, inodes, each");
  auto bytes = form.bytes("bytes"), inodes = form.count("inodes");
  bool each = form.flag("each").value_or(false);
  if (!bytes && !inodes) refuse(400, "give a limit for space (bytes), items (inodes), or both");
  auto directory = co_await call.administeredDirectory();
  // The command replaces both limits.
  std::vector<std::string> subjects{"limits of " + std::to_string(directory->ino.value)};
  auto turn = co_await call.turn(kj::mv(subjects));
  auto usage = co_await limitsOn(call, directory->ino);
  auto old = each ? usage.eachLimit : usage.limit;
  Usage limit{bytes.value_or(old.bytes), inodes.value_or(old.inodes)};
  if (!each && usage.isDefault && limit.isZero())
    refuse(409,
           "the parent sets this quota for each subfolder; change it there, or give a larger one");
  auto& quotas = call.tree.vfs().quotas();
  auto change = each ? quotas.setDefault(directory->ino, limit, caller)
                     : quotas.set(directory->ino, limit, caller);
  auto err = co_await kj::mv(change);
  checkSettingOutcome(err);
  auto response = call.changed(settingsUrl(call.target.names));
  addWarning(response, warningIfUnitless(form.text("bytes")));
  co_return response;
}

Task<Response> postSchedule(Call& call) {
  auto caller = call.administrator();
  auto form = co_await call.readForm("set-schedule, every, keep");
  auto everySec = form.seconds("every"), keep = form.count("keep");
  if (!everySec || !keep) refuse(400, "give the interval (every) and how many snapshots to keep");
  if (*keep > kScheduleKeepMax)
    refuse(400, "a schedule keeps " + std::to_string(kScheduleKeepMax) + " snapshots at most");
  auto directory = co_await call.administeredDirectory();
  SnapshotSchedule schedule{uint32_t(*everySec), uint32_t(*keep)};
  auto err = co_await call.tree.vfs().snapshots().schedule(directory->ino, schedule, caller);
  checkSettingOutcome(err);
  co_return call.changed(settingsUrl(call.target.names));
}

}  // namespace dfs::gateway
