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

bool TreeRequests::supports(Feature feature) {
  return queries_.store().supports(feature);
}

Task<Errno> TreeRequests::require(Feature feature, bool mayRaise) {
  if (!supports(feature) && mayRaise && upgrade_) co_await upgrade_(feature);
  co_return supports(feature) ? Errno::OK : Errno::NOT_SUP;
}

Task<Errno> TreeRequests::serve(TreeClient client,
                                schema::Session::MetadataFormatParams::Reader params,
                                schema::Session::MetadataFormatResults::Builder results) {
  if (!isAdministrator(client, params.getCredentials())) co_return Errno::PERM;
  results.setFormat(queries_.store().cluster().orDefault(meta::ClusterRecord()).format());
  co_return Errno::OK;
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
