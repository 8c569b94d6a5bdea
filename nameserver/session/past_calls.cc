// The methods of a session that concern the past. Clients remember nothing of it, so there are no watches here.

#include "common/text/split.h"
#include "nameserver/meta/snapshot_queries.h"
#include "nameserver/session/session_server.h"

namespace dfs {
namespace {

using Session = schema::Session;

template <typename Results> void putEntries(const std::vector<PastVersion>& all, Results results) {
  auto list = results.initEntries(static_cast<unsigned>(all.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    auto& [path, item, attr] = all[i];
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
               Session::LookupAtResults::Builder results) {
  auto list = results.initXattrs(static_cast<unsigned>(all.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    list[i].setName(meta::bytesOf(all[i].name));
    list[i].setValue(meta::bytesOf(all[i].value));
  }
}

Errno lookUpInSnapshot(SnapshotQueries snapshots, Session::LookupAtParams::Reader params,
                       Session::LookupAtResults::Builder results) {
  InodeId directory(params.getDirectory());
  auto id = params.getSnapshot();
  if (params.hasSnapshotName()) id = snapshots.named(directory, params.getSnapshotName());
  if (params.hasOpener() &&
      !snapshots.mayOpen(id, directory, params.getName(), rightsOf(params.getOpener()),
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

Outcome<PastInode> lookUpInHistory(PastQueries past, Session::LookupAtParams::Reader params) {
  InodeId directory(params.getDirectory()), root(params.getRoot());
  if (params.hasOpener() && !past.mayOpen(directory, params.getName(), params.getAt(),
                                          rightsOf(params.getOpener()), root))
    return Errno::ACCESS;
  return past.lookupAt(directory, params.getName(), params.getAt(), root);
}

SessionId whoMayHold(const InodeAttr& attr, CallOrigin caller) {
  // While it is told. The caller's names come before his question (D3); his bytes do not.
  return attr.kind == schema::Kind::FILE ? SessionId() : caller.session;
}

kj::Promise<void> saved(Sessions& sessions, const std::vector<PastVersion>& all) {
  // Whoever has just written and removed a file may know its size alone.
  auto each = kj::heapArrayBuilder<kj::Promise<void>>(all.size());
  for (auto& one : all) each.add(sessions.settleOne(one.attr.ino));
  return kj::joinPromises(each.finish());
}

}  // namespace

Task<void> Sessions::lookupAt(CallOrigin caller,
                              Ctx<Session::LookupAtParams, Session::LookupAtResults> context) {
  auto params = context.getParams();
  InodeId directory(params.getDirectory());
  auto look = [&]() { return lookUpInHistory(pastFor(caller), params); };
  auto results = context.getResults();
  co_await admitted(caller);
  if (params.getSnapshot() != 0 || params.hasSnapshotName()) {
    co_await replicator_.confirm();  // no lease covers a snapshot
    results.setErr(
        lookUpInSnapshot(queries_.snapshots(current(caller).restrictions), params, results));
    if (results.hasRows())
      co_await restoredBlocks_.maskLost(results.getSnapshot(), results.getRows());
    results.setView(queries_.viewVersion());
    co_return;
  }
  auto hold = co_await leases_.use(directory, caller.session);
  co_await replicator_.confirm();
  auto found = look();
  if (found.ok() && leases_.holder(found->attr.ino)) {
    hold = nullptr;
    hold = co_await leases_.use(found->attr.ino, whoMayHold(found->attr, caller));
    co_await replicator_.confirm();
    found = look();
  }
  results.setErr(found.err());
  if (!found.ok()) co_return;
  toWire(found->attr, results.initAttr());
  results.setIsKept(found->kept);
  results.setTarget(meta::bytesOf(found->target));
  results.setView(queries_.viewVersion());
  if (auto count = params.getRowCount()) {
    putRows(*queries_.rows(found->attr.ino, params.getFirstRow(), count, kRowsPerAnswerMax),
            results);
  }
  if (params.getXattrs()) putXattrs(pastFor(caller).xattrs(*found), results);
}

Task<void> Sessions::readdirAt(CallOrigin caller,
                               Ctx<Session::ReaddirAtParams, Session::ReaddirAtResults> context) {
  auto params = context.getParams();
  InodeId directory(params.getDirectory());
  co_await admitted(caller);
  auto snapshot = params.getSnapshot();
  kj::Own<LeaseTable::Hold> hold;
  if (snapshot == 0) hold = co_await leases_.use(directory, caller.session);
  co_await replicator_.confirm();
  auto max = std::clamp(params.getEntriesMax(), 1u, kDirEntriesPerAnswerMax);
  auto listing = snapshot != 0
                     ? queries_.snapshots(current(caller).restrictions)
                           .readdir(snapshot, directory, params.getCookie(), max)
                     : pastFor(caller).readdirAt(directory, params.getAt(), params.getCookie(), max,
                                                 InodeId(params.getRoot()));
  auto results = context.getResults();
  results.setErr(listing.err());
  if (!listing.ok()) co_return;
  results.setNext(listing->next);
  auto list = results.initEntries(static_cast<unsigned>(listing->entries.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    auto& [name, cookie, inode] = listing->entries[i];
    list[i].setName(meta::bytesOf(name));
    list[i].setIno(inode.attr.ino.value);
    list[i].setKind(inode.attr.kind);
    list[i].setCookie(cookie);
    if (snapshot != 0 || !leases_.holder(inode.attr.ino))
      toWire(inode.attr, list[i].initAttr());  // G10
  }
}

Task<void> Sessions::versions(CallOrigin caller,
                              Ctx<Session::VersionsParams, Session::VersionsResults> context) {
  auto scope = context.getParams().getScope();
  co_await admitted(caller);
  auto names = split(meta::textOf(scope.getPath()), '/');
  InodeId at(scope.getDirectory());
  for (size_t i = 0; at; ++i) {  // along the path, as far as it is there
    co_await settleOne(at);
    if (i == names.size()) break;
    auto found = queries_.lookup(at, meta::bytesOf(names[i]));
    at = found.ok() ? found->ino : InodeId();
  }
  co_await replicator_.confirm();
  auto all = pastFor(caller).versions(scope);
  if (all.ok()) co_await saved(*this, *all);
  all = pastFor(caller).versions(scope);
  auto results = context.getResults();
  results.setErr(all.err());
  if (all.ok()) putEntries(*all, results);
}

Task<void> Sessions::deleted(CallOrigin caller,
                             Ctx<Session::DeletedParams, Session::DeletedResults> context) {
  auto params = context.getParams();
  auto look = [&]() {
    return pastFor(caller).deleted(params.getScope(), params.getRecursive(), params.getCursor());
  };
  co_await admitted(caller);
  if (params.getCursor().size() == 0)
    co_await barrier_.recallDirectories(InodeId(params.getScope().getDirectory()), caller.session);
  co_await replicator_.confirm();
  auto piece = look();
  if (piece.ok() && !piece->found.empty()) {
    co_await saved(*this, piece->found);
    piece = look();
  }
  auto results = context.getResults();
  results.setErr(piece.err());
  if (!piece.ok()) co_return;
  putEntries(piece->found, results);
  results.setNext(meta::bytesOf(piece->next));
}

Task<void> Sessions::purge(CallOrigin caller,
                           Ctx<Session::PurgeParams, Session::PurgeResults> context) {
  auto params = context.getParams();
  co_await admitted(caller);
  if (params.getCursor().size() == 0)
    co_await barrier_.recallDirectories(InodeId(params.getScope().getDirectory()), caller.session);
  co_await replicator_.confirm();
  auto piece = pastFor(caller).purgeable(params.getScope(), params.getCursor());
  auto results = context.getResults();
  results.setErr(piece.err());
  if (!piece.ok()) co_return;
  results.setDenied(piece->denied);
  results.setNext(meta::bytesOf(piece->next));
  if (piece->found.empty()) co_return;
  auto command = stamper_.own();
  auto ids = command->getRoot<schema::Command>().getDo().initPurge(
      static_cast<unsigned>(piece->found.size()));
  for (unsigned i = 0; i < ids.size(); ++i) {
    ids[i].setIno(piece->found[i].item.ino.value);
    ids[i].setUntil(piece->found[i].item.until);
  }
  auto outcome = co_await replicator_.propose(kj::mv(command));
  results.setErr(outcome->getRoot<schema::Outcome>().getErr());
  results.setPurged(outcome->getRoot<schema::Outcome>().getCount());
}

Task<void> Sessions::keeping(CallOrigin caller,
                             Ctx<Session::KeepingParams, Session::KeepingResults> context) {
  auto params = context.getParams();
  auto results = context.getResults();
  InodeId directory(params.getDirectory());
  co_await admitted(caller);
  if (params.hasSet())
    co_await barrier_.recallDirectories(directory,
                                        caller.session);  // queued removals fall under the old rule
  co_await replicator_.confirm();
  // The program from before could not read this command in its log, so only one that does something gets there.
  auto changes = params.hasSet()
                     ? pastFor(caller).wouldChange(params.getCredentials(), params.getSet())
                     : Outcome<bool>(false);
  results.setErr(changes.err());
  if (changes.ok() && *changes) {
    auto command = stamper_.own();
    command->getRoot<schema::Command>().setCredentials(params.getCredentials());
    command->getRoot<schema::Command>().getDo().setSetKeeping(params.getSet());
    auto outcome = co_await replicator_.propose(kj::mv(command));
    results.setErr(outcome->getRoot<schema::Outcome>().getErr());
  }
  if (results.getErr() != Errno::OK) co_return;
  auto rule = pastFor(caller).rule(directory);
  results.setErr(rule.err());
  if (!rule.ok()) co_return;
  results.setDays(rule->days);
  results.setMinAge(rule->minAgeSec);
  results.setInherited(rule->directory != directory);
  results.setSince(rule->days == 0 ? 0 : rule->wholeSince);
}

}  // namespace dfs
