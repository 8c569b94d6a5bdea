#include "nameserver/session/leases/client_caches.h"

namespace dfs {
namespace {

constexpr uint64_t kNeighboursInvalidated = 256;

InodeId directoryOfFile(Queries& queries, InodeId ino) {
  auto store = queries.store();
  KJ_IF_MAYBE(inode, store.inode(ino)) {
    if (!inode->directory() && inode->nlink == 1) return store.firstParent(ino);
  }
  return {};
}

}  // namespace

ClientCaches::ClientCaches(Env& env, Queries& queries, SessionTable& sessions, LeaseTable& leases)
    : env_(env),
      queries_(queries),
      sessions_(sessions),
      leases_(leases),
      watches_(
          env,
          [this](SessionId id, uint64_t count, const Watches::Drop& what) {
            return invalidate(id, count, what);
          },
          [this](SessionId id, uint64_t count, const std::vector<Watches::AccessTime>& times) {
            return announce(id, count, times);
          },
          [&queries](InodeId ino) { return directoryOfFile(queries, ino); }) {
  sessions.observe(*this);
}

bool ClientCaches::allowAttributes(SessionId id, const InodeAttr& attr, InodeId listedIn) {
  // A lease holder changes its file without invalidations, and a reserved file lacks writes (S8).
  auto holder = leases_.holderOrReserver(attr.ino);
  if (!attr.settled || (holder && holder != id)) return false;
  if (attr.kind == schema::Kind::DIRECTORY || attr.nlink != 1)
    return watches_.mayKeep(id, attr.ino);
  return watches_.mayKeepFile(id, attr.ino, listedIn);
}

void ClientCaches::allowNames(SessionId id, InodeId directory, schema::Keep::Builder keep) {
  keep.setCount(watches_.count(id));
  keep.setName(directory && watches_.mayKeep(id, directory));
}

void ClientCaches::widenRemoval(SessionId id, bool wantsLease, std::vector<Touched>& touched) {
  const auto& contention = leases_.contention();
  InodeId directory = touched.front().ino, removed = touched.back().ino;
  if (!contention.mayPreempt(directory, id)) return;
  if (wantsLease) touched.front().name.clear();  // so others give up the whole directory
  if (removed == directory || !watches_.watchedByOther(id, removed)) return;
  // GNU rm and find empty a large directory in the order of inode numbers, which no listing has.
  for (uint64_t n = 1; n <= kNeighboursInvalidated; ++n) {
    InodeId next(removed.value + n);
    if (directoryOfFile(queries_, next) == directory && contention.mayPreempt(next, id))
      touched.push_back({next, "", false});
  }
}

kj::Promise<Watches::Dropped> ClientCaches::invalidate(SessionId id, uint64_t count,
                                                       const Watches::Drop& what) {
  auto callback = sessions_.callbackOf(id);
  if (callback == nullptr) return kj::NEVER_DONE;
  auto request = callback->dropRequest();
  request.setCount(count);
  auto list = request.initInos(what.inos.size());
  for (unsigned i = 0; i < list.size(); ++i) list.set(i, what.inos[i].value);
  auto entries = request.initEntries(what.entries.size());
  for (unsigned i = 0; i < entries.size(); ++i) {
    entries[i].setDirectory(what.entries[i].ino.value);
    entries[i].setName(meta::bytesOf(what.entries[i].name));
  }
  // The RPC outlives its waiter, because a cancelled call may never arrive.
  auto pair = kj::newPromiseAndFulfiller<Watches::Dropped>();
  sessions_.sendHint(request.send().then([done = kj::mv(pair.fulfiller)](auto&& answer) mutable {
    Watches::Dropped dropped;
    for (auto ino : answer.getDropped()) dropped.emplace_back(ino);
    done->fulfill(kj::mv(dropped));
  }));
  return kj::mv(pair.promise);
}

kj::Promise<void> ClientCaches::announce(SessionId id, uint64_t count,
                                         const std::vector<Watches::AccessTime>& times) {
  auto callback = sessions_.callbackOf(id);
  if (callback == nullptr) return kj::READY_NOW;
  auto request = callback->accessedRequest();
  request.setCount(count);
  auto list = request.initTimes(times.size());
  for (unsigned i = 0; i < list.size(); ++i) {
    list[i].setIno(times[i].ino.value);
    toWire(times[i].atime, list[i].initAtime());
    toWire(times[i].ctime, list[i].initCtime());
  }
  return request.send().ignoreResult();
}

kj::Promise<void> ClientCaches::prepareHandover() {
  kj::Vector<kj::Promise<void>> answers;
  for (auto& [id, session] : sessions_.all()) {
    KJ_IF_MAYBE(callback, session.callback) {
      answers.add(
          callback->prepareHandoverRequest().send().ignoreResult().catch_([](kj::Exception&&) {}));
    }
  }
  return kj::joinPromises(answers.releaseAsArray()).exclusiveJoin(env_.clock.sleep(kKernelMs));
}

}  // namespace dfs
