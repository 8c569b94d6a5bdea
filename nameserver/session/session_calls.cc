// The methods of a session but apply(): each waits for what it must, then answers in one go.

#include "common/base/limits.h"
#include "nameserver/session/session_server.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint32_t kIdsPerAllotMax = 4096;
constexpr uint64_t kInodesMax = uint64_t(1) << 40;
constexpr uint32_t kQueryTriesMax = 64;  // of a question whose answer changes while it waits

}  // namespace

bool Sessions::deniedTo(CallOrigin caller, InodeId ino) {
  return current(caller).denied.count(ino) != 0;
}

void Sessions::attrToWire(const InodeAttr& attr, schema::Attr::Builder b) {
  toWire(attr, b);
  if (attr.kind == schema::Kind::FILE) versions_.toWire(attr.ino, b.initDataVersion());
  if (leases_.holder(attr.ino)) b.setQuota(admission_.quotaOf(attr.ino).value);
}

uint64_t Sessions::grantTo(CallOrigin caller, InodeId ino, schema::Grant::Builder b) {
  bool stands = leases_.holder(ino) == caller.session;
  auto sequence = leases_.grant(ino, caller.session);
  versions_.granted(ino, caller.session);  // also if it was offered before: from now on the bytes may change
  if (!stands) counters_.grants += 1;
  b.setSequence(sequence);
  b.setLease(schema::Lease::EXCLUSIVE);
  b.setView(queries_.viewVersion());
  toWire(stamper_.now(), b.initNow());
  return sequence;
}

uint64_t Sessions::offer(CallOrigin caller, const InodeAttr& attr, schema::Attr::Builder told) {
  bool isOne = attr.kind == schema::Kind::FILE || attr.kind == schema::Kind::DIRECTORY;
  // Every path begins at the root, where all other clients would wait for a holder that has died.
  if (attr.ino == kRootInode && live_.size() > 1) return 0;
  if (!isOne || attr.nlink == 0 || watches_.watchedByOther(caller.session, attr.ino)) return 0;
  if (!mayOffer(caller, attr)) return 0;
  if (attr.kind == schema::Kind::DIRECTORY) told.setQuota(admission_.quotaOf(attr.ino).value);
  return leases_.offer(attr.ino, caller.session);
}

template <typename To> void Sessions::tellFewRows(const InodeAttr& attr, To to) {
  // Whoever looks at a small file may read it next, and need not ask then.
  KJ_IF_MAYBE(cluster, queries_.cluster()) {
    if (attr.kind != schema::Kind::FILE || attr.size == 0 || attr.size > cluster->blockBytes) return;
    auto rows = queries_.rows(attr.ino, 0, 1, 1);
    if (rows.ok()) putRows(*rows, to);
  }
}

Task<void> Sessions::renew(
    CallOrigin caller, Ctx<schema::Session::RenewParams, schema::Session::RenewResults> context) {
  co_await replicator_.confirm();
  current(caller).stalledChain = ChainId(context.getParams().getStalledChain());
  auto results = context.getResults();
  results.setErr(Errno::OK);
  results.setActiveMs(cluster_.activeMs());
  results.setLeaseMs(kSessionLeaseMs);
  results.setView(queries_.viewVersion());
  toWire(stamper_.now(), results.initNow());
  results.setIndex(cluster_.moment().index);
  results.setDrop(watches_.lastDrop(caller.session));
  results.setRoom(!replicator_.status().full);
  watches_.renewed(caller.session);
}

void Sessions::tellKeep(CallOrigin caller, InodeId directory, schema::Keep::Builder b) {
  b.setCount(watches_.count(caller.session));
  b.setName(directory && watches_.mayKeep(caller.session, directory));
}

bool Sessions::mayKeep(CallOrigin caller, const InodeAttr& attr) {
  // Who holds a file exclusively changes it without telling others.
  auto holder = leases_.holder(attr.ino);
  bool quiet = attr.settled && (!holder || holder == caller.session);
  return quiet && watches_.mayKeep(caller.session, attr.ino);
}

Task<void> Sessions::lookup(
    CallOrigin caller, Ctx<schema::Session::LookupParams, schema::Session::LookupResults> context) {
  auto params = context.getParams();
  InodeId parent(params.getParent());
  auto results = context.getResults();
  co_await admitted(caller);
  kj::Own<LeaseTable::Hold> hold;
  for (uint32_t tries = 0; tries < kQueryTriesMax; ++tries) {
    auto names = co_await leases_.use(parent, caller.session);
    co_await replicator_.confirm();
    if (deniedTo(caller, parent)) {
      results.setErr(Errno::STALE);
      co_return;
    }
    auto found = queries_.lookup(parent, params.getName());
    if (!found.ok()) {
      results.setErr(found.err());
      if (found.err() == Errno::NO_ENT) tellKeep(caller, parent, results.initKeep());
      co_return;
    }
    bool held = leases_.heldByOther(found->ino, caller.session);
    if (!held || params.getSaved()) {
      auto attr = queries_.getattr(found->ino);
      results.setIsHeld(held);
      results.setErr(attr.err());
      if (!attr.ok()) co_return;
      attrToWire(*attr, results.initAttr());
      tellKeep(caller, parent, results.initKeep());
      results.getKeep().setAttr(mayKeep(caller, *attr));
      if (results.getKeep().getAttr()) tellFewRows(*attr, results);
      results.setView(queries_.viewVersion());
      if (params.getOwn() && leases_.holder(parent) == caller.session)
        results.setGrant(offer(caller, *attr, results.getAttr()));
      co_return;
    }
    auto ino = found->ino;
    names = nullptr;
    hold = nullptr;
    hold = co_await leases_.use(ino, caller.session);
  }
  results.setErr(Errno::OVERLOADED);
}

Task<void> Sessions::getattr(
    CallOrigin caller,
    Ctx<schema::Session::GetattrParams, schema::Session::GetattrResults> context) {
  InodeId ino(context.getParams().getIno()), below(context.getParams().getBelow());
  co_await admitted(caller);
  auto hold = co_await leases_.use(ino, caller.session);
  co_await replicator_.confirm();
  auto results = context.getResults();
  auto attr = queries_.getattr(ino);
  if (deniedTo(caller, ino)) attr = Errno::STALE;
  results.setErr(attr.err());
  if (!attr.ok()) co_return;
  attrToWire(*attr, results.initAttr());
  tellKeep(caller, InodeId(), results.initKeep());
  results.getKeep().setAttr(mayKeep(caller, *attr));
  if (below) results.setIsBelow(queries_.isBelow(ino, below));
}

Task<void> Sessions::readdir(
    CallOrigin caller,
    Ctx<schema::Session::ReaddirParams, schema::Session::ReaddirResults> context) {
  auto params = context.getParams();
  InodeId ino(params.getIno());
  co_await admitted(caller);
  auto hold = co_await leases_.use(ino, caller.session);
  co_await replicator_.confirm();
  auto results = context.getResults();
  auto max = std::min(params.getEntriesMax(), kDirEntriesPerAnswerMax);
  if (max == 0) max = kDirEntriesPerAnswerMax;
  auto directory = queries_.getattr(ino);
  auto entries = queries_.readdir(ino, params.getCookie(), max);
  if (deniedTo(caller, ino)) entries = Errno::STALE;
  results.setErr(entries.err());
  if (!entries.ok() || !directory.ok()) co_return;
  results.setAtEnd(entries->size() < max);
  results.setParent(directory->parent.value);
  results.setView(queries_.viewVersion());
  tellKeep(caller, ino, results.initKeep());
  bool owns = params.getOwn() && leases_.holder(ino) == caller.session;
  auto list = results.initEntries(static_cast<unsigned>(entries->size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    auto& entry = (*entries)[i];
    list[i].setName(Bytes(reinterpret_cast<const kj::byte*>(entry.name.data()), entry.name.size()));
    list[i].setIno(entry.ino.value);
    list[i].setKind(entry.kind);
    list[i].setCookie(entry.cookie);
    if (!params.getAttrs() || leases_.heldByOther(entry.ino, caller.session)) continue;  // G10
    auto attr = queries_.getattr(entry.ino);
    if (!attr.ok()) continue;
    attrToWire(*attr, list[i].initAttr());
    list[i].setKeepAttr(mayKeep(caller, *attr));
    if (list[i].getKeepAttr()) tellFewRows(*attr, list[i]);
    if (owns) list[i].setGrant(offer(caller, *attr, list[i].getAttr()));
  }
}

Task<void> Sessions::readlink(
    CallOrigin caller,
    Ctx<schema::Session::ReadlinkParams, schema::Session::ReadlinkResults> context) {
  InodeId ino(context.getParams().getIno());
  co_await admitted(caller);
  co_await replicator_.confirm();
  auto results = context.getResults();
  auto target = queries_.readlink(ino);
  if (deniedTo(caller, ino)) target = Errno::STALE;
  results.setErr(target.err());
  if (!target.ok()) co_return;
  results.setTarget(Bytes(reinterpret_cast<const kj::byte*>(target->data()), target->size()));
}

Task<void> Sessions::getxattr(
    CallOrigin caller,
    Ctx<schema::Session::GetxattrParams, schema::Session::GetxattrResults> context) {
  // Nobody is recalled: who holds a file changes its attributes by commands, as everybody does.
  auto params = context.getParams();
  InodeId ino(params.getIno());
  co_await admitted(caller);
  co_await replicator_.confirm();
  auto results = context.getResults();
  auto name = params.getName().asChars();
  auto value = queries_.getxattr(ino, std::string_view(name.begin(), name.size()));
  if (deniedTo(caller, ino)) value = Errno::STALE;
  results.setErr(value.err());
  if (!value.ok()) co_return;
  results.setValue(Bytes(reinterpret_cast<const kj::byte*>(value->data()), value->size()));
}

Task<void> Sessions::listxattr(
    CallOrigin caller,
    Ctx<schema::Session::ListxattrParams, schema::Session::ListxattrResults> context) {
  InodeId ino(context.getParams().getIno());
  co_await admitted(caller);
  co_await replicator_.confirm();
  auto results = context.getResults();
  auto names = queries_.listxattr(ino);
  if (deniedTo(caller, ino)) names = Errno::STALE;
  results.setErr(names.err());
  if (!names.ok()) co_return;
  auto list = results.initNames(static_cast<unsigned>(names->size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    auto& name = (*names)[i];
    list.set(i, Bytes(reinterpret_cast<const kj::byte*>(name.data()), name.size()));
  }
}

Task<void> Sessions::rows(CallOrigin caller,
                          Ctx<schema::Session::RowsParams, schema::Session::RowsResults> context) {
  auto params = context.getParams();
  InodeId ino(params.getIno());
  co_await admitted(caller);
  if (leases_.holder(ino) == caller.session) co_await snapshotFence_.wait(ino);
  auto hold = co_await leases_.use(ino, caller.session);
  co_await replicator_.confirm();
  auto results = context.getResults();
  auto attr = queries_.getattr(ino);
  if (deniedTo(caller, ino)) attr = Errno::STALE;
  if (!attr.ok() || attr->kind != schema::Kind::FILE) {
    results.setErr(!attr.ok()                              ? attr.err()
                   : attr->kind == schema::Kind::DIRECTORY ? Errno::IS_DIR
                                                           : Errno::INVAL);
    co_return;
  }
  auto rows = queries_.rows(ino, params.getFirst(), params.getCount(), kRowsPerAnswerMax);
  results.setErr(rows.err());
  if (!rows.ok()) co_return;
  results.setSize(attr->size);
  snapshotFence_.protect(ino, *rows);
  putRows(*rows, results);
  versions_.toWire(ino, results.initDataVersion());
  results.setView(queries_.viewVersion());
  tellKeep(caller, InodeId(), results.initKeep());
  results.getKeep().setAttr(mayKeep(caller, *attr));
}

Task<void> Sessions::acquire(
    CallOrigin caller,
    Ctx<schema::Session::AcquireParams, schema::Session::AcquireResults> context) {
  InodeId ino(context.getParams().getIno());
  auto results = context.getResults();
  co_await admitted(caller);
  co_await replicator_.confirm();
  auto attr = queries_.getattr(ino);
  if (deniedTo(caller, ino)) attr = Errno::STALE;
  if (!attr.ok() || attr->kind != schema::Kind::FILE) {
    results.setErr(!attr.ok()                              ? attr.err()
                   : attr->kind == schema::Kind::DIRECTORY ? Errno::IS_DIR
                                                           : Errno::INVAL);
    co_return;
  }
  if (attr->allocated != 0 && snapshotFence_.covers(ino)) {
    co_await snapshotFence_.wait(ino);
    co_await replicator_.confirm();  // S4: after the wait
  }
  kj::Own<LeaseTable::Hold> hold;
  kj::Own<Watches::Change> change;
  auto isBarred = [&]() { return leases_.holder(ino) != caller.session && barrier_.blocks(ino); };
  do {
    change = nullptr;
    hold = nullptr;
    while (isBarred()) co_await barrier_.changed();
    bool others = leases_.holder(ino) != caller.session;
    if (others) hold = co_await leases_.toGrant(ino, caller.session);
    change = watches_.begin({{ino, "", false}}, caller.session);
    if (others) {
      co_await change->forgotten();
      co_await replicator_.confirm();  // S4: after the waits
    }
  } while (isBarred());
  attr = queries_.getattr(ino);
  if (lacksReservations(current(caller), ino)) attr = Errno::QUOTA;  // Q5
  if (deniedTo(caller, ino)) attr = Errno::STALE;
  if (auto confinement = confinementOf(caller.session)) {
    if (auto refusal = confinement->lease(ino); refusal != Errno::OK) attr = refusal;
  }
  results.setErr(attr.err());
  if (!attr.ok()) co_return;
  auto rows = queries_.rows(ino, 0, UINT64_MAX, kRowsPerAnswerMax);
  KJ_REQUIRE(rows.ok(), "a file without rows", ino, nameOf(rows.err()));
  snapshotFence_.protect(ino, *rows);
  grantTo(caller, ino, results.initGrant());
  attrToWire(*attr, results.initAttr());
  putRows(*rows, results);
  results.setRowsComplete(rows->size() < kRowsPerAnswerMax);
  results.setCount(change->count());
}

Task<void> Sessions::sync(CallOrigin caller,
                          Ctx<schema::Session::SyncParams, schema::Session::SyncResults> context) {
  co_await admitted(caller);
  co_await replicator_.settled();
  // A power cut may have come between the two, and taken it.
  bool known = queries_.knows(fromWire(context.getParams().getMade()));
  context.getResults().setErr(known ? Errno::OK : Errno::IO);
}

Task<void> Sessions::granted(
    CallOrigin caller,
    Ctx<schema::Session::GrantedParams, schema::Session::GrantedResults> context) {
  auto params = context.getParams();
  leases_.acknowledged(InodeId(params.getIno()), caller.session, params.getSequence());
  context.getResults().setErr(Errno::OK);
  co_return;
}

Task<void> Sessions::release(
    CallOrigin caller,
    Ctx<schema::Session::ReleaseParams, schema::Session::ReleaseResults> context) {
  // `pinned` is not kept: the reaper asks before it frees anything (G4).
  for (auto one : context.getParams().getLeases()) {
    leases_.released(InodeId(one.getIno()), caller.session, one.getSequence());
  }
  context.getResults().setErr(Errno::OK);
  co_return;
}

Task<void> Sessions::releasing(
    CallOrigin caller,
    Ctx<schema::Session::ReleasingParams, schema::Session::ReleasingResults> context) {
  constexpr size_t kWaitsForMax = 200;
  auto params = context.getParams();
  std::string waitsFor = params.getWaitsFor().cStr();
  if (waitsFor.size() > kWaitsForMax) waitsFor.resize(kWaitsForMax);
  leases_.sign(InodeId(params.getIno()), caller.session, params.getSequence(), kj::mv(waitsFor));
  context.getResults().setErr(Errno::OK);
  co_return;
}

Task<void> Sessions::unpin(
    CallOrigin caller, Ctx<schema::Session::UnpinParams, schema::Session::UnpinResults> context) {
  auto& live = current(caller);
  for (auto ino : context.getParams().getInos()) live.pins.erase(InodeId(ino));
  context.getResults().setErr(Errno::OK);
  co_return;
}

Task<void> Sessions::allot(
    CallOrigin caller, Ctx<schema::Session::AllotParams, schema::Session::AllotResults> context) {
  // One placement policy so far, the cluster's: forFile does not matter yet.
  auto params = context.getParams();
  auto results = context.getResults();
  if (params.getInodes() > kIdsPerAllotMax || params.getBlocks() > kIdsPerAllotMax) {
    results.setErr(Errno::INVAL);
    co_return;
  }
  co_await admitted(caller);
  std::vector<std::pair<ChainId, uint32_t>> wanted;
  if (params.getBlocks() != 0) {
    auto placed = cluster_.place(params.getBlocks());
    if (!placed.ok()) {
      results.setErr(placed.err());
      co_return;
    }
    wanted = kj::mv(*placed);
  }
  auto command = stamper_.own();
  auto allotment = command->getRoot<schema::Command>().getDo().initAllot();
  allotment.setSession(caller.session.value);
  allotment.setInodes(params.getInodes());
  auto list = allotment.initBlocks(static_cast<unsigned>(wanted.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    list[i].setChain(static_cast<uint32_t>(wanted[i].first.value));
    list[i].setCount(wanted[i].second);
  }
  auto message = co_await replicator_.propose(kj::mv(command));
  auto outcome = message->getRoot<schema::Outcome>().asReader();
  results.setErr(outcome.getErr());
  results.setFirstInode(outcome.getFirstInode());
  if (params.getInodes() != 0) results.setFirstGrant(leases_.reserve(params.getInodes()));
  KJ_IF_MAYBE(cluster, queries_.cluster()) results.setBlockBytes(cluster->blockBytes);
  results.setRanges(outcome.getRanges());
}

Task<void> Sessions::statfs(
    CallOrigin caller, Ctx<schema::Session::StatfsParams, schema::Session::StatfsResults> context) {
  co_await admitted(caller);
  co_await replicator_.confirm();
  auto results = context.getResults();
  auto space = cluster_.space();
  if (!space.settled) {
    results.setErr(Errno::AGAIN);
    co_return;
  }
  auto counts = queries_.counts();
  auto stat = results.initStat();
  stat.setBytes(space.bytes);
  stat.setBytesFree(space.bytesFree);
  stat.setBytesPast(expiry_.bytesThatGiveWay() + bytesOfRemoved() + space.bytesJustDeleted);
  stat.setInodes(kInodesMax);
  stat.setInodesFree(kInodesMax - std::min(kInodesMax, counts.inodes));
  stat.setNameBytesMax(kNameBytesMax);
  KJ_IF_MAYBE(cluster, queries_.cluster()) {
    stat.setBlockBytes(cluster->blockBytes);
  }
  quotas_.narrow(InodeId(context.getParams().getIno()), stat);
  results.setErr(Errno::OK);
}

Task<void> Sessions::viewCall(
    CallOrigin caller, Ctx<schema::Session::ViewParams, schema::Session::ViewResults> context) {
  auto known = context.getParams().getKnown();
  if (known != 0) {
    co_await cluster_.viewAfter(known);
  }
  auto results = context.getResults();
  results.setErr(Errno::OK);
  cluster_.writeView(context.getParams().getAcceptsDelta() ? known : 0, Audience::CLIENT,
                     results.initView());
}

}  // namespace dfs
