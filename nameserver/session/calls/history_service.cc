#include "nameserver/session/calls/history_service.h"

#include "common/text/split.h"
#include "nameserver/meta/snapshots/snapshot_queries.h"
#include "nameserver/session/calls/confirm_query.h"
#include "nameserver/session/calls/rows_to_wire.h"

namespace dfs {
namespace {

template <typename Results> void putEntries(const std::vector<PastVersion>& all, Results results) {
  auto list = results.initEntries(static_cast<unsigned>(all.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    auto& [path, item, attr, movedTo] = all[i];
    if (!movedTo.empty()) list[i].setMovedTo(meta::bytesOf(movedTo));
    list[i].setPath(meta::bytesOf(path));
    list[i].setDirectory(item.of.value);
    toWire(attr, list[i].initAttr());
    list[i].setSince(item.since);
    list[i].setUntil(item.until);
    list[i].setEnding(item.ending);
    list[i].setBy(item.by);
    list[i].setProcess(item.process);
    list[i].setTemporary(item.temporary);
  }
}

void putXattrs(const std::vector<meta::XattrRecord>& all,
               schema::Session::LookupAtResults::Builder results) {
  auto list = results.initXattrs(static_cast<unsigned>(all.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    list[i].setName(meta::bytesOf(all[i].name));
    list[i].setValue(meta::bytesOf(all[i].value));
  }
}

Errno lookUpInSnapshot(SnapshotQueries snapshots, schema::Session::LookupAtParams::Reader params,
                       schema::Session::LookupAtResults::Builder results) {
  InodeId directory(params.getDirectory());
  auto id = params.getSnapshot();
  if (params.hasSnapshotName()) id = snapshots.named(directory, params.getSnapshotName());
  if (params.hasOpener() &&
      !snapshots.mayOpen(id, directory, params.getName(), rightsOfOpener(params.getOpener()),
                         InodeId(params.getRoot())))
    return Errno::ACCESS;
  auto found = snapshots.lookup(id, directory, params.getName());
  if (!found.ok()) return found.err();
  auto ino = found->attr.ino;
  if (auto count = params.getRowCount()) {
    if (!snapshots.mayRead(id, ino)) return Errno::ACCESS;
    putRows(snapshots.rows(id, ino, params.getFirstRow(), count), results);
  }
  results.setSnapshot(id);
  toWire(found->attr, results.initAttr());
  results.setTarget(meta::bytesOf(found->target));
  if (params.getXattrs()) putXattrs(snapshots.xattrs(id, ino), results);
  return Errno::OK;
}

Outcome<PastInode> lookUpInHistory(PastQueries past,
                                   schema::Session::LookupAtParams::Reader params) {
  InodeId directory(params.getDirectory()), root(params.getRoot());
  if (params.hasOpener() && !past.mayOpen(directory, params.getName(), params.getAt(),
                                          rightsOfOpener(params.getOpener()), root))
    return Errno::ACCESS;
  return past.lookupAt(directory, params.getName(), params.getAt(), root);
}

SessionId whoMayHold(const InodeAttr& attr, CallOrigin caller) {
  // The caller has sent its namespace changes before this request (D3), but not its dirty data.
  return attr.kind == schema::Kind::FILE ? SessionId() : caller.session;
}

}  // namespace

PastQueries HistoryService::historyFor(CallOrigin caller) {
  auto& restrictions = sessions_.current(caller).restrictions;
  return restrictions ? queries_.past(*restrictions) : queries_.past();
}

kj::Promise<void> HistoryService::recallWriters(const std::vector<PastVersion>& entries) {
  // Only the client that has just written and removed a file may know its size.
  std::vector<InodeId> inos;
  inos.reserve(entries.size());
  for (auto& entry : entries) inos.push_back(entry.attr.ino);
  return barrier_.recallEvenIfStuck(kj::mv(inos));
}

Task<Errno> HistoryService::lookupAt(CallOrigin caller, Rpc::LookupAtParams::Reader params,
                                     Rpc::LookupAtResults::Builder results) {
  InodeId directory(params.getDirectory());
  auto look = [&]() { return lookUpInHistory(historyFor(caller), params); };
  co_await grace_.admit(caller);
  if (params.getSnapshot() != 0 || params.hasSnapshotName()) {
    co_await confirmQuery(replicator_, params);  // no lease covers a snapshot
    auto err = lookUpInSnapshot(queries_.snapshots(sessions_.current(caller).restrictions), params,
                                results);
    // What a restricted session sees of a snapshot also depends on the live tree.
    if (err == Errno::OK && !sessions_.current(caller).restrictions)
      results.setIsKept(watches_.mayKeep(caller.session, kAllSnapshots));
    if (results.hasRows())
      co_await restoredBlocks_.maskLost(results.getSnapshot(), results.getRows());
    results.setView(queries_.viewVersion());
    co_return err;
  }
  auto hold = co_await leases_.table().use(directory, caller.session);
  co_await confirmQuery(replicator_, params);
  auto found = look();
  if (found.ok() && leases_.table().holderOrReserver(found->attr.ino)) {
    hold = nullptr;
    hold = co_await leases_.table().use(found->attr.ino, whoMayHold(found->attr, caller));
    co_await confirmQuery(replicator_, params);
    found = look();
  }
  if (!found.ok()) co_return found.err();
  toWire(found->attr, results.initAttr());
  results.setIsKept(found->kept);
  results.setTarget(meta::bytesOf(found->target));
  results.setView(queries_.viewVersion());
  if (auto count = params.getRowCount()) {
    putRows(*queries_.rows(found->attr.ino, params.getFirstRow(), count, kRowsPerAnswerMax),
            results);
  }
  if (params.getXattrs()) putXattrs(historyFor(caller).xattrs(*found), results);
  co_return Errno::OK;
}

Task<Errno> HistoryService::readdirAt(CallOrigin caller, Rpc::ReaddirAtParams::Reader params,
                                      Rpc::ReaddirAtResults::Builder results) {
  InodeId directory(params.getDirectory());
  co_await grace_.admit(caller);
  auto snapshot = params.getSnapshot();
  kj::Own<LeaseTable::Hold> hold;
  if (snapshot == 0) hold = co_await leases_.table().use(directory, caller.session);
  co_await confirmQuery(replicator_, params);
  auto max = std::clamp(params.getEntriesMax(), 1u, kDirEntriesPerAnswerMax);
  auto listing = snapshot != 0
                     ? queries_.snapshots(sessions_.current(caller).restrictions)
                           .readdir(snapshot, directory, params.getCookie(), max)
                     : historyFor(caller).readdirAt(directory, params.getAt(), params.getCookie(),
                                                    max, InodeId(params.getRoot()));
  if (!listing.ok()) co_return listing.err();
  results.setNext(listing->next);
  auto list = results.initEntries(static_cast<unsigned>(listing->entries.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    auto& [name, cookie, inode] = listing->entries[i];
    list[i].setName(meta::bytesOf(name));
    list[i].setIno(inode.attr.ino.value);
    list[i].setKind(inode.attr.kind);
    list[i].setCookie(cookie);
    if (snapshot != 0 || !leases_.table().holderOrReserver(inode.attr.ino))
      toWire(inode.attr, list[i].initAttr());  // G10
  }
  co_return Errno::OK;
}

Task<Errno> HistoryService::versions(CallOrigin caller, Rpc::VersionsParams::Reader params,
                                     Rpc::VersionsResults::Builder results) {
  auto scope = params.getScope();
  co_await grace_.admit(caller);
  auto names = split(meta::textOf(scope.getPath()), '/');
  InodeId at(scope.getDirectory());
  for (size_t i = 0; at; ++i) {  // along the path, as far as it is there
    co_await barrier_.recallEvenIfStuck(std::vector(1, at));
    if (i == names.size()) break;
    auto found = queries_.lookup(at, meta::bytesOf(names[i]));
    at = found.ok() ? found->ino : InodeId();
  }
  co_await replicator_.confirm();
  auto all = historyFor(caller).versions(scope);
  if (all.ok()) co_await recallWriters(*all);
  all = historyFor(caller).versions(scope);
  if (all.ok()) putEntries(*all, results);
  co_return all.err();
}

Task<Errno> HistoryService::deleted(CallOrigin caller, Rpc::DeletedParams::Reader params,
                                    Rpc::DeletedResults::Builder results) {
  auto look = [&]() {
    return historyFor(caller).deleted(params.getScope(), params.getRecursive(), params.getCursor());
  };
  co_await grace_.admit(caller);
  if (params.getCursor().size() == 0)
    co_await barrier_.recallDirectories(InodeId(params.getScope().getDirectory()), caller.session);
  co_await replicator_.confirm();
  auto piece = look();
  if (piece.ok() && !piece->found.empty()) {
    co_await recallWriters(piece->found);
    piece = look();
  }
  if (!piece.ok()) co_return piece.err();
  putEntries(piece->found, results);
  results.setNext(meta::bytesOf(piece->next));
  co_return Errno::OK;
}

Task<Errno> HistoryService::purge(CallOrigin caller, Rpc::PurgeParams::Reader params,
                                  Rpc::PurgeResults::Builder results) {
  co_await grace_.admit(caller);
  if (params.getCursor().size() == 0)
    co_await barrier_.recallDirectories(InodeId(params.getScope().getDirectory()), caller.session);
  co_await replicator_.confirm();
  auto piece = historyFor(caller).purgeable(params.getScope(), params.getCursor());
  if (!piece.ok()) co_return piece.err();
  results.setDenied(piece->denied);
  results.setNext(meta::bytesOf(piece->next));
  if (piece->found.empty()) co_return Errno::OK;
  auto command = stamper_.own();
  auto ids = command->getRoot<schema::Command>().getDo().initPurge(
      static_cast<unsigned>(piece->found.size()));
  for (unsigned i = 0; i < ids.size(); ++i) {
    ids[i].setIno(piece->found[i].item.ino.value);
    ids[i].setUntil(piece->found[i].item.until);
  }
  auto outcome = co_await replicator_.propose(kj::mv(command));
  results.setPurged(outcome->getRoot<schema::Outcome>().getCount());
  co_return outcome->getRoot<schema::Outcome>().getErr();
}

Task<Errno> HistoryService::setRule(CallOrigin caller, schema::Credentials::Reader user,
                                    schema::SetKeeping::Reader wanted) {
  bool isAdministrator =
      requests_.isAdministrator({caller.session, sessions_.current(caller).restrictions}, user);
  if (wanted.getEnforcement() == schema::SetKeeping::Enforcement::ON && !isAdministrator)
    co_return Errno::PERM;
  auto command = stamper_.own();
  auto root = command->getRoot<schema::Command>();
  auto set = root.getDo().initSetKeeping();
  set.setDirectory(wanted.getDirectory());
  set.setDays(wanted.getDays());
  set.setMinAge(wanted.getMinAge());
  set.setInherit(wanted.getInherit());
  set.setEnforcement(wanted.getEnforcement());
  set.setAdmin(isAdministrator);
  auto changes = historyFor(caller).wouldChange(user, set.asReader());
  if (!changes.ok() || !*changes) co_return changes.err();
  root.setCredentials(user);
  co_return co_await requests_.propose(kj::mv(command));
}

Task<Errno> HistoryService::keeping(CallOrigin caller, Rpc::KeepingParams::Reader params,
                                    Rpc::KeepingResults::Builder results) {
  InodeId directory(params.getDirectory());
  co_await grace_.admit(caller);
  if (params.hasSet())
    co_await barrier_.recallDirectories(directory,
                                        caller.session);  // queued removals fall under the old rule
  co_await replicator_.confirm();
  if (params.hasSet()) {
    auto err = co_await setRule(caller, params.getCredentials(), params.getSet());
    if (err != Errno::OK) co_return err;
  }
  auto rule = historyFor(caller).rule(directory);
  if (!rule.ok()) co_return rule.err();
  results.setDays(rule->days);
  results.setMinAge(rule->minAgeSec);
  results.setInherited(rule->directory != directory);
  results.setSince(rule->days == 0 ? 0 : rule->wholeSince);
  auto store = queries_.store();
  results.setEnforced(meta::isEnforced(store, rule->directory));
  results.setEnforcedAbove(meta::enforcerAbove(store, directory) != InodeId());
  co_return Errno::OK;
}

}  // namespace dfs
