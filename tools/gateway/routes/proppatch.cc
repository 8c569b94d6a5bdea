// PROPPATCH: all of its instructions take effect, or none (RFC 4918, 9.2).

#include "fuse-client/paths/new_file.h"
#include "tools/gateway/routes/dav.h"
#include "tools/gateway/routes/guard.h"
#include "tools/gateway/routes/routes.h"

namespace dfs::gateway {
namespace {

struct Patched {
  std::string allowed;  // names, as XML
  std::string forbidden;
  std::string malformed;
  std::optional<int64_t> mtime;
};

Task<bool> maySetMtime(Call& call, Spot spot) {
  // Beside its owner, whoever could replace the file by a copy with that time.
  if ((*spot.inode)->uid == call.identity.caller.uid) co_return true;
  auto err = co_await mayTake(call.tree, spot, IfTaken::OVERWRITE);
  if (err == Errno::OK) err = co_await call.tree.may(*spot.directory, kToWrite);
  if (err == Errno::IO) refuse(err);
  co_return err == Errno::OK;
}

kj::Promise<Attr> setMtime(Call& call, InodeId ino, int64_t sec) {
  // With root's rights. REQUIRES: maySetMtime().
  SetAttr set;
  set.mtime = true;
  set.to.mtime = {sec, 0};
  return must(call.tree.vfs().setattr(ino, set, nullptr, Caller()));
}

Patched applyUpdate(const XmlElement& update, Properties& properties, bool mayDate) {
  Patched patched;
  for (auto& instruction : update.children) {
    auto list = instruction.davChild("prop");
    bool sets = instruction.name.isDav("set");
    if (list == nullptr || (!sets && !instruction.name.isDav("remove"))) continue;
    for (auto& property : list->children) {
      if (sets && isWin32Mtime(property.name)) {
        patched.mtime = parseHttpDate(trimmed(property.text));
        auto& verdict = !mayDate        ? patched.forbidden
                        : patched.mtime ? patched.allowed
                                        : patched.malformed;
        verdict += xmlOf({property.name});
        continue;
      }
      (isLive(property.name) ? patched.forbidden : patched.allowed) += xmlOf({property.name});
      std::erase_if(properties, [&property](auto& old) { return old.name == property.name; });
      if (sets) properties.push_back(property);
    }
  }
  return patched;
}

}  // namespace

Task<Response> patchProperties(Call& call) {
  auto update = co_await readXml(call, "propertyupdate");
  if (!update) refuse(400, "send a propertyupdate as the body");
  auto& names = call.target.names;
  auto spot = co_await call.existing(LastLink::FOLLOW);
  auto turn = co_await call.turn({subjectOf(spot)});
  spot = co_await call.existing(LastLink::FOLLOW);
  auto& inode = *spot.inode;
  co_await must(call.tree.may(*inode, kToRead | kToWrite));
  co_await checkConditions(call, names, spot);
  co_await checkDavLocks(call, names, Change::CONTENTS);
  auto properties = co_await readProperties(call, *inode);
  bool mayDate = co_await maySetMtime(call, spot);
  auto patched = applyUpdate(*update, properties, mayDate);
  unsigned status = 424;
  if (patched.forbidden.empty() && patched.malformed.empty()) {
    auto err = co_await writeProperties(call, inode->ino, kj::mv(properties));
    if (err != Errno::NO_SPACE) must(err);
    if (err == Errno::OK && patched.mtime) co_await setMtime(call, inode->ino, *patched.mtime);
    co_await call.services.state.sync();
    status = err == Errno::OK ? 200 : 507;
  }
  auto told = davResponse(names, inode.isDirectory(),
                          propstat(403, patched.forbidden) + propstat(409, patched.malformed) +
                              propstat(status, patched.allowed));
  co_return Response(207, kXmlType, davOpening("multistatus") + told + kMultistatusEnd);
}

}  // namespace dfs::gateway
