#include "nameserver/session/base/tree_requests.h"

#include "common/base/limits.h"
#include "nameserver/meta/context.h"
#include "nameserver/meta/history/past.h"
#include "nameserver/meta/subtree.h"

namespace dfs {

bool TreeRequests::isAdministrator(const TreeClient& client, schema::Credentials::Reader user) {
  return !client.restrictions &&
         (user.getUid() == 0 || user.getUid() == queries_.getattr(kRootInode)->uid);
}

Errno TreeRequests::checkDirectory(InodeId ino) {
  return queries_.readdir(ino, 0, 0).err();
}

std::optional<std::string> TreeRequests::pathTo(InodeId directory, InodeId from,
                                                const TreeClient& client,
                                                schema::Credentials::Reader user) {
  auto store = queries_.store();
  if (!store.within(directory, from)) return std::nullopt;
  if (client.restrictions && !queries_.subtree(*client.restrictions).contains(directory))
    return std::nullopt;
  meta::Caller caller{rightsOf(user), store};
  std::string path;
  while (directory != from) {
    auto name = meta::placeOf(store, directory).value();
    if (!caller.may(meta::heldInode(store, name.of), meta::kMayRead | meta::kMaySearch))
      return std::nullopt;
    path.insert(0, name.name + (path.empty() ? "" : "/"));
    path.resize(kj::min(path.size(), kTargetBytesMax));
    directory = name.of;
  }
  return path;
}

Task<Errno> TreeRequests::propose(CommandMessage command) {
  auto outcome = co_await replicator_.propose(kj::mv(command));
  co_return outcome->getRoot<schema::Outcome>().getErr();
}

}  // namespace dfs
