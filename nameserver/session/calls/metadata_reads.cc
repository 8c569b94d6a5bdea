#include "nameserver/session/calls/metadata_reads.h"

#include "nameserver/meta/snapshots/offsite_table.h"
#include "nameserver/session/calls/confirm_query.h"
#include "nameserver/session/calls/inline_contents.h"

namespace dfs {

Errno MetadataReads::mayRead(CallOrigin caller, InodeId ino, Aspect aspect) {
  if (pins_.isStaleFor(caller, ino)) return Errno::STALE;
  if (!queries_.isClosedTo(ino, caller.session)) return Errno::OK;
  // A mirror's own directory stays reachable, and its snapshots through it (E5).
  auto store = queries_.store();
  return aspect == Aspect::ATTRIBUTES && meta::mirrorOn(store, ino) ? Errno::OK : Errno::BUSY;
}

Task<Errno> MetadataReads::lookup(CallOrigin caller, Rpc::LookupParams::Reader params,
                                  Rpc::LookupResults::Builder results) {
  constexpr uint32_t kLookupTriesMax = 64;  // the name may change during each recall
  InodeId parent(params.getParent());
  co_await grace_.admit(caller);
  kj::Own<LeaseTable::Hold> childHold;
  for (uint32_t tries = 0; tries < kLookupTriesMax; ++tries) {
    auto parentHold = co_await leases_.use(parent, caller.session);
    co_await confirmQuery(replicator_, params);
    auto name = meta::textOf(params.getName());
    auto aspect = name == ".snap" || name == "." ? Aspect::ATTRIBUTES : Aspect::CONTENTS;
    if (auto err = mayRead(caller, parent, aspect); err != Errno::OK) co_return err;
    auto found = queries_.lookup(parent, params.getName());
    if (found.err() == Errno::NO_ENT) {
      caches_.allowNames(caller.session, parent, results.initKeep());
      listings_.addParentIfSmall(caller.session, params, results);
    }
    if (!found.ok()) co_return found.err();
    auto ino = found->ino;
    bool held = leases_.heldByOther(ino, caller.session);
    if (!held || params.getSaved()) {
      results.setIsHeld(held);
      co_return replyFound(caller.session, ino, params, results);
    }
    parentHold = nullptr;
    childHold = nullptr;
    childHold = co_await leases_.use(ino, caller.session);
  }
  co_return Errno::OVERLOADED;
}

Errno MetadataReads::replyFound(SessionId id, InodeId ino, Rpc::LookupParams::Reader params,
                                Rpc::LookupResults::Builder results) {
  InodeId parent(params.getParent());
  auto attr = queries_.getattr(ino);
  if (!attr.ok()) return attr.err();
  grants_.describe(*attr, results.initAttr());
  caches_.allowNames(id, parent, results.initKeep());
  results.getKeep().setAttr(caches_.allowAttributes(id, *attr));
  if (results.getKeep().getAttr()) addBlockMapIfSmall(queries_, *attr, results);
  if (attr->kind == schema::Kind::SYMLINK && !queries_.isClosedTo(parent, id))
    addTargetIfShort(queries_, *attr, results);
  results.setView(queries_.viewVersion());
  if (params.getOwn() && leases_.holder(parent) == id)
    results.setGrant(grants_.offer(id, *attr, results.getAttr()));
  listings_.addParentIfSmall(id, params, results);
  return Errno::OK;
}

Task<bool> MetadataReads::replyWithReport(CallOrigin caller, InodeId ino,
                                          Rpc::GetattrResults::Builder results) {
  auto attr = queries_.getattr(ino);
  if (!attr.ok() || attr->kind != schema::Kind::FILE) co_return false;
  auto report = co_await reports_.ask(ino);
  if (!report) co_return false;
  co_await replicator_.confirm();
  attr = queries_.getattr(ino);
  if (!attr.ok() || mayRead(caller, ino, Aspect::ATTRIBUTES) != Errno::OK ||
      !reports_.apply(*report, *attr))
    co_return false;
  grants_.describe(*attr, results.initAttr());
  results.getAttr().setQuota(0);  // only for the holder
  results.getAttr().disownPolicy();
  co_return true;
}

Task<kj::Own<LeaseTable::Hold>> MetadataReads::replyWithLateReport(
    CallOrigin caller, InodeId ino, Rpc::GetattrResults::Builder results) {
  for (bool replied = false; !replied;) {
    co_await reports_.pause();
    replied = co_await replyWithReport(caller, ino, results);
  }
  co_return kj::Own<LeaseTable::Hold>();
}

Task<Errno> MetadataReads::getattr(CallOrigin caller, Rpc::GetattrParams::Reader params,
                                   Rpc::GetattrResults::Builder results) {
  InodeId ino(params.getIno()), below(params.getBelow());
  co_await grace_.admit(caller);
  bool takesReport = params.getTakesReport() && !below && leases_.heldByOther(ino, caller.session);
  // The writer of an empty file has usually changed its size.
  if (auto saved = takesReport ? queries_.getattr(ino) : Errno::NOT_SUP;
      saved.ok() && saved->size != 0) {
    bool replied = co_await replyWithReport(caller, ino, results);
    if (replied) co_return Errno::OK;
  }
  auto recalled = leases_.use(ino, caller.session);
  if (takesReport) recalled = recalled.exclusiveJoin(replyWithLateReport(caller, ino, results));
  auto hold = co_await kj::mv(recalled);
  if (hold.get() == nullptr) co_return Errno::OK;
  co_await confirmQuery(replicator_, params);
  if (auto err = mayRead(caller, ino, Aspect::ATTRIBUTES); err != Errno::OK) co_return err;
  auto attr = queries_.getattr(ino);
  if (!attr.ok()) co_return attr.err();
  grants_.describe(*attr, results.initAttr());
  caches_.allowNames(caller.session, InodeId(), results.initKeep());
  results.getKeep().setAttr(caches_.allowAttributes(caller.session, *attr));
  if (below) results.setIsBelow(queries_.isBelow(ino, below));
  co_return Errno::OK;
}

Task<Errno> MetadataReads::readdir(CallOrigin caller, Rpc::ReaddirParams::Reader params,
                                   Rpc::ReaddirResults::Builder results, uint32_t preferredMax) {
  InodeId ino(params.getIno());
  co_await grace_.admit(caller);
  if (leases_.contention().isRemovingTree(caller.session))
    co_await preempt(caller.session, listings_.toPreempt(caller.session, params, preferredMax));
  auto hold = co_await leases_.use(ino, caller.session);
  co_await confirmQuery(replicator_, params);
  if (auto err = mayRead(caller, ino, Aspect::CONTENTS); err != Errno::OK) co_return err;
  co_return listings_.putPage(caller.session, params, results, preferredMax);
}

Task<Errno> MetadataReads::listTrees(CallOrigin caller, Rpc::ListTreesParams::Reader params,
                                     Rpc::ListTreesResults::Builder results,
                                     uint32_t preferredMax) {
  co_await grace_.admit(caller);
  if (leases_.contention().isRemovingTree(caller.session))
    co_await preempt(caller.session, listings_.toPreempt(caller.session, params, preferredMax));
  co_await confirmQuery(replicator_, params);
  co_return listings_.putTrees(caller.session, params, results, preferredMax);
}

kj::Promise<void> MetadataReads::preempt(SessionId id, std::vector<Touched> cached) {
  if (cached.empty()) return kj::READY_NOW;
  auto invalidation = caches_.watches().begin(kj::mv(cached), id);
  auto forgotten = invalidation->forgotten();
  return forgotten.attach(kj::mv(invalidation));
}

Task<Errno> MetadataReads::readlink(CallOrigin caller, Rpc::ReadlinkParams::Reader params,
                                    Rpc::ReadlinkResults::Builder results) {
  InodeId ino(params.getIno());
  co_await grace_.admit(caller);
  co_await confirmQuery(replicator_, params);
  if (auto err = mayRead(caller, ino, Aspect::CONTENTS); err != Errno::OK) co_return err;
  auto target = queries_.readlink(ino);
  if (target.ok()) results.setTarget(meta::bytesOf(*target));
  co_return target.err();
}

Task<Errno> MetadataReads::getxattr(CallOrigin caller, Rpc::GetxattrParams::Reader params,
                                    Rpc::GetxattrResults::Builder results) {
  // No recall: even a lease holder changes extended attributes by commands.
  InodeId ino(params.getIno());
  co_await grace_.admit(caller);
  co_await confirmQuery(replicator_, params);
  if (auto err = mayRead(caller, ino, Aspect::ATTRIBUTES); err != Errno::OK) co_return err;
  auto name = params.getName().asChars();
  auto value = queries_.getxattr(ino, std::string_view(name.begin(), name.size()));
  if (value.ok()) results.setValue(meta::bytesOf(*value));
  co_return value.err();
}

Task<Errno> MetadataReads::listxattr(CallOrigin caller, Rpc::ListxattrParams::Reader params,
                                     Rpc::ListxattrResults::Builder results) {
  InodeId ino(params.getIno());
  co_await grace_.admit(caller);
  co_await confirmQuery(replicator_, params);
  if (auto err = mayRead(caller, ino, Aspect::ATTRIBUTES); err != Errno::OK) co_return err;
  auto names = queries_.listxattr(ino);
  if (!names.ok()) co_return names.err();
  auto list = results.initNames(names->size());
  for (unsigned i = 0; i < list.size(); ++i) list.set(i, meta::bytesOf((*names)[i]));
  co_return Errno::OK;
}

}  // namespace dfs
