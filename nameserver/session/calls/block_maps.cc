#include "nameserver/session/calls/block_maps.h"

#include "nameserver/session/calls/confirm_query.h"
#include "nameserver/session/calls/rows_to_wire.h"

namespace dfs {

Outcome<InodeAttr> BlockMaps::regularFile(CallOrigin caller, InodeId ino) {
  if (pins_.isStaleFor(caller, ino)) return Errno::STALE;
  auto attr = queries_.getattr(ino);
  if (!attr.ok() || attr->kind == schema::Kind::FILE) return attr;
  return attr->kind == schema::Kind::DIRECTORY ? Errno::IS_DIR : Errno::INVAL;
}

Task<Errno> BlockMaps::rows(CallOrigin caller, Rpc::RowsParams::Reader params,
                            Rpc::RowsResults::Builder results) {
  InodeId ino(params.getIno());
  co_await grace_.admit(caller);
  kj::Own<LeaseTable::Hold> hold;
  if (!params.getSaved()) {
    if (leases_.table().holder(ino) == caller.session) co_await snapshotFence_.wait(ino);
    hold = co_await leases_.table().use(ino, caller.session);
  }
  co_await confirmQuery(replicator_, params);
  auto attr = regularFile(caller, ino);
  if (!attr.ok()) co_return attr.err();
  if (queries_.isClosedTo(ino, caller.session)) co_return Errno::BUSY;
  auto map = queries_.rows(ino, params.getFirst(), params.getCount(), kRowsPerAnswerMax);
  if (!map.ok()) co_return map.err();
  results.setSize(attr->size);
  snapshotFence_.protect(ino, *map);
  putRows(*map, results);
  results.setView(queries_.viewVersion());
  if (params.getSaved()) {
    auto store = queries_.store();
    toWire(meta::policyOf(store, ino), results.initPolicy());
    results.setBlockBytes(attr->blockBytes);
    results.setColdAboveBytes(meta::coldAboveBytes(store, ino, clock_.wallTime().sec));
    co_return Errno::OK;
  }
  leases_.describeVersion(ino, results.initDataVersion());
  caches_.allowNames(caller.session, InodeId(), results.initKeep());
  results.getKeep().setAttr(caches_.allowAttributes(caller.session, *attr));
  co_return Errno::OK;
}

Task<Errno> BlockMaps::acquire(CallOrigin caller, Rpc::AcquireParams::Reader params,
                               Rpc::AcquireResults::Builder results) {
  auto err = co_await grantLease(caller, params, results);
  if (err == Errno::OK) co_return err;
  co_await replicator_.confirm();  // a deposed leader's refusal may be wrong
  leases_.table().endReservation(InodeId(params.getIno()), caller.session);
  co_return err;
}

Task<Errno> BlockMaps::grantLease(CallOrigin caller, Rpc::AcquireParams::Reader params,
                                  Rpc::AcquireResults::Builder results) {
  InodeId ino(params.getIno());
  co_await grace_.admit(caller);
  leases_.noteAcquiring(ino, caller.session);
  bool isConfirmed = leases_.table().holder(ino) == caller.session;
  if (isConfirmed) co_await replicator_.confirm();
  auto attr = regularFile(caller, ino);
  if (!attr.ok()) co_return attr.err();
  bool relocates = params.getRelocates();
  if (auto err = checkSeal(caller, ino, relocates); err != Errno::OK) co_return err;
  if (relocates) {
    bool answers = co_await leases_.holderAnswers(ino, caller.session);
    if (!answers) co_return Errno::BUSY;
  }
  if (attr->allocated != 0 && snapshotFence_.covers(ino)) {
    co_await snapshotFence_.wait(ino);
    co_await replicator_.confirm();
  }
  kj::Own<LeaseTable::Hold> hold;
  kj::Own<Watches::Change> invalidation;
  auto isHolder = [&]() { return leases_.table().holder(ino) == caller.session; };
  auto isBarred = [&]() { return !isHolder() && barrier_.blocks(ino); };
  do {
    invalidation = nullptr;
    hold = nullptr;
    while (isBarred()) co_await barrier_.changed();
    bool isNew = !isHolder();
    if (isNew) hold = co_await leases_.table().toGrant(ino, caller.session);
    invalidation = caches_.watches().begin({{ino, "", false}}, caller.session);
    if (isNew) co_await invalidation->forgotten();
    // S4. Committing the holder's record shows as much.
    if (isNew ? !leases_.grantIsLogged(ino, caller.session) : !isConfirmed)
      co_await replicator_.confirm();
  } while (isBarred());
  auto err = replyWithLease(caller, ino, relocates, results);
  if (err == Errno::OK) results.setCount(invalidation->count());
  co_return err;
}

Errno BlockMaps::checkSeal(CallOrigin caller, InodeId ino, bool relocates) {
  if (!queries_.isSealedFor(ino, caller.session)) return Errno::OK;
  if (!relocates || leases_.confinementOf(caller.session)) return Errno::RO_FS;
  return queries_.isClosedTo(ino, caller.session) ? Errno::BUSY : Errno::OK;
}

Errno BlockMaps::replyWithLease(CallOrigin caller, InodeId ino, bool relocates,
                                Rpc::AcquireResults::Builder results) {
  auto attr = queries_.getattr(ino);
  if (grants_.lacksReservations(caller.session, ino)) attr = Errno::QUOTA;
  if (auto err = checkSeal(caller, ino, relocates); err != Errno::OK) attr = err;
  if (pins_.isStaleFor(caller, ino)) attr = Errno::STALE;
  if (auto confinement = leases_.confinementOf(caller.session)) {
    if (auto refusal = confinement->lease(ino); refusal != Errno::OK) return refusal;
  }
  if (!attr.ok()) return attr.err();
  auto map = queries_.rows(ino, 0, UINT64_MAX, kRowsPerAnswerMax);
  KJ_REQUIRE(map.ok(), "a file without a block map", ino, nameOf(map.err()));
  snapshotFence_.protect(ino, *map);
  grants_.grant(caller.session, ino, results.initGrant());
  grants_.describe(*attr, results.initAttr());
  putRows(*map, results);
  results.setRowsComplete(map->size() < kRowsPerAnswerMax);
  return Errno::OK;
}

}  // namespace dfs
