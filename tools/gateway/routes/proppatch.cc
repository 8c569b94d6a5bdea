// PROPPATCH: all of its instructions take effect, or none (RFC 4918, 9.2).

#include "tools/gateway/routes/dav.h"
#include "tools/gateway/routes/guard.h"
#include "tools/gateway/routes/routes.h"

namespace dfs::gateway {
namespace {

struct Patched {
  std::string allowed;  // names, as XML
  std::string forbidden;
};

Patched applyUpdate(const XmlElement& update, Properties& properties) {
  Patched patched;
  for (auto& instruction : update.children) {
    auto list = instruction.davChild("prop");
    bool sets = instruction.name.isDav("set");
    if (list == nullptr || (!sets && !instruction.name.isDav("remove"))) continue;
    for (auto& property : list->children) {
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
  auto patched = applyUpdate(*update, properties);
  unsigned status = 424;
  if (patched.forbidden.empty()) {
    auto err = co_await writeProperties(call, inode->ino, kj::mv(properties));
    if (err != Errno::NO_SPACE) must(err);
    co_await call.services.state.sync();
    status = err == Errno::OK ? 200 : 507;
  }
  auto told = davResponse(names, inode.isDirectory(),
                          propstat(403, patched.forbidden) + propstat(status, patched.allowed));
  co_return Response(207, kXmlType, davOpening("multistatus") + told + kMultistatusEnd);
}

}  // namespace dfs::gateway
