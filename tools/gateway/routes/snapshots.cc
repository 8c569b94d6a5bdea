// Listing, creating and removing the snapshots of a directory. One that was taken of a parent may
// reach beyond the token's root, so it cannot be removed from here and its size is not shown.

#include "fuse-client/vfs/snapshots.h"

#include "common/text/split.h"
#include "fuse-client/paths/snapshot_search.h"
#include "tools/gateway/routes/json.h"
#include "tools/gateway/routes/routes.h"
#include "tools/gateway/routes/usage.h"

#include <algorithm>
#include <set>

namespace dfs::gateway {
namespace {

Task<bool> isAdministrator(Call& call) {
  auto root = co_await must(call.tree.vfs().getattr(kRootInode));
  co_return root.uid == call.tree.caller().uid;
}

std::set<uint64_t> shadowedAmong(const std::map<uint64_t, SnapshotInfo>& all) {
  // Those of removed directories that Tree::findAt() may pass over for another of their name.
  std::set<std::pair<std::string, std::string>> present, newer;
  for (auto& [id, one] : all) {
    if (!one.directoryRemoved) present.emplace(one.name, one.path);
  }
  std::set<uint64_t> shadowed;
  for (auto next = all.rbegin(); next != all.rend(); ++next) {
    auto& one = next->second;
    if (!one.directoryRemoved) continue;
    if (!newer.emplace(one.name, one.path).second) shadowed.insert(one.id);
    for (auto path = one.path + "/"; !path.empty();) {
      path.resize(path.rfind('/'));
      if (present.contains({one.name, path})) shadowed.insert(one.id);
    }
  }
  return shadowed;
}

void checkCreated(Errno err) {
  switch (err) {
    case Errno::PERM:
      refuse(403,
             "only the directory's owner may take a snapshot, and only an administrator "
             "where a quota applies or retention is enforced");
    case Errno::INVAL:
      refuse(400, "a snapshot's name must not read as a time; choose another");
    case Errno::EXIST:
      refuse(409, "a snapshot of this name already exists; choose another");
    case Errno::OVERFLOW:
      refuse(409, "there are too many snapshots; remove some");
    case Errno::NO_SPACE:
      refuse(507, "a snapshot needs a tenth of the cluster, or of its storage class, to be free");
    case Errno::BUSY:
      refuse(503, "a client that writes in this directory does not answer; try again");
    default:
      must(err);
  }
}

}  // namespace

Task<Response> getSnapshots(Call& call) {
  auto directory = co_await call.presentDirectory();
  auto found = co_await call.tree.vfs().snapshots().visibleIn(directory->ino);
  bool mayChange = !call.identity.readOnly;
  auto nearby = co_await must(findSnapshots(call.tree, pathOf(call.target.names)));
  auto all = kj::mv(nearby.below);
  for (auto& one : must(kj::mv(found))) all.insert_or_assign(one.id, one);
  auto shadowed = shadowedAmong(all);
  bool administers = co_await isAdministrator(call);
  auto uid = call.tree.caller().uid;
  std::vector<page::Snapshot> snapshots;
  for (auto& [id, one] : all) {
    if (!one.directoryRemoved && !one.path.empty()) continue;  // a subdirectory lists it
    bool own = one.directory == directory->ino || one.directoryRemoved;
    snapshots.push_back({one.name, one.created.sec, !own, one.size.bytes, one.heldBytes,
                         own && mayChange && (administers || one.uid == uid), id,
                         shadowed.contains(id)});
    snapshots.back().onHold = one.onHold;
    snapshots.back().inUse = one.inUse;
    if (one.directoryRemoved)
      snapshots.back().deletedFolder = pathOf(joined(call.target.names, split(one.path, '/')));
  }
  std::reverse(snapshots.begin(), snapshots.end());
  if (!wantsHtml(call.request))
    co_return Response(200, kJsonType, jsonSnapshots(call.target.names, snapshots));
  auto quota = co_await quotaOver(call, directory->ino);
  bool mayCreate = mayChange && (administers || (directory->uid == uid && !quota));
  co_return Response(200, kHtmlType, page::snapshots(call.pageContext(), snapshots, mayCreate));
}

Task<Response> createSnapshot(Call& call) {
  auto& name = call.target.query.at("create-snapshot");
  checkName(name);
  auto directory = co_await call.presentDirectory();
  auto made = co_await call.tree.vfs().snapshots().create(directory->ino, name, call.tree.caller());
  checkCreated(made.err());
  co_return redirect(201, urlOf(joined(call.target.names, {kSnapName, name}), true));
}

Task<Response> removeSnapshot(Call& call) {
  call.tree.followOnlyTrustedLinks();  // the user may be an administrator
  auto& snapshots = call.tree.vfs().snapshots();
  auto& name = call.target.query.at("remove-snapshot");
  auto nearby = co_await findSnapshots(call.tree, pathOf(call.target.names));
  if (nearby.ok() && call.asks("id")) {
    auto& id = call.target.query.at("id");
    std::erase_if(nearby->below, [&id](auto& one) { return std::to_string(one.first) != id; });
  }
  if (auto own = nearby.ok() ? nearby->own(name) : std::nullopt) {
    auto err = co_await snapshots.remove(own->id, call.tree.caller());
    if (err == Errno::PERM) refuse(403, "only its creator or an administrator may remove it");
    if (err == Errno::BUSY) {
      refuse(409, own->onHold ? "this snapshot is held; `dfs snapshot release` ends the hold"
                              : "this snapshot is in use by a restore or a download; try later");
    }
    must(err);
    co_return Response(204);
  }
  auto directory = co_await call.presentDirectory();
  must(nearby.err());
  auto visible = co_await must(snapshots.visibleIn(directory->ino));
  for (auto& one : visible) {
    if (one.name == name && one.directory != directory->ino)
      refuse(403, "this snapshot belongs to a parent directory");
  }
  refuse(404, "this directory has no such snapshot");
}

}  // namespace dfs::gateway
