// The history of the replicated state (N6): who has led when, and how it leaps ahead of numbers that it cannot know.
//
// Each leader begins by naming his term at random. A store that was put back from an older copy goes through the same indexes, terms and
// versions again, but never through the same names: whoever has been told (name, index) can tell the two apart.

#include "common/base/limits.h"
#include "common/cluster/moment.h"
#include "nameserver/meta/access.h"
#include "nameserver/meta/block_references.h"
#include "nameserver/meta/features.h"
#include "nameserver/meta/may_be_behind.h"
#include "nameserver/meta/operations.h"
#include "nameserver/meta/queries.h"
#include "nameserver/meta/state_machine.h"

#include <capnp/message.h>

#include <algorithm>

namespace dfs {
namespace meta {
namespace {

std::vector<uint64_t> terms(Store& store) {
  return store.keysAbove(Table::TERM, 0, kTermsKept + 1);
}

void endAllSessions(Context& c) {
  for (auto id : c.store.keysAbove(Table::SESSION, 0, kSessionsMax)) {
    capnp::MallocMessageBuilder message;
    auto end = message.initRoot<schema::EndSession>();
    end.setId(id);
    auto err = applyEndSession(c, end);
    KJ_ASSERT(err == Errno::OK, "a live session cannot be ended", id, nameOf(err));
  }
}

void leapChains(Store& store, uint32_t leap) {
  // Who has served last in the lost part of the history is not known here: each member may have the newest of some block.
  for (auto id : store.keysAbove(Table::CHAIN, 0, UINT32_MAX)) {
    auto chain = decodeChain(ChainId(id), KJ_ASSERT_NONNULL(store.get(Table::CHAIN, key(id))));
    if (store.supports(Feature::OVERWRITE_EPOCHS))
      setOverwriteEpoch(store, chain.id, chain.epoch + 1);
    chain.epoch = std::max(chain.epoch + 1, firstAfter(leap, kVersionBits));
    auto before = chain;
    for (auto& m : chain.members) m = toBeCompared(before, m);
    store.put(Table::CHAIN, key(id), encodeChain(chain));
  }
}

}  // namespace

Errno applyBeginTerm(Context& c, schema::BeginTerm::Reader r) {
  if (r.getTerm() == 0 || r.getName() == 0) return Errno::INVAL;
  auto history = c.store.history();
  if (r.getTerm() < history.term) return Errno::STALE;
  if (r.getTerm() == history.term) return Errno::OK;  // a repeat; it keeps its name
  history.term = r.getTerm();
  history.name = r.getName();
  c.store.putMeta(MetaKey::HISTORY, history);
  c.store.put(Table::TERM, key(history.term),
              TermRecord{history.name, c.store.applied().index + 1}.encode());
  setGrace(c.store, r.getGraceSec());
  // A power cut may have taken inodes that clients know: no other gets their numbers.
  auto next = c.store.next();
  next.inode += kInodesPassedOver;
  c.store.putMeta(MetaKey::NEXT, next);
  auto all = terms(c.store);
  if (all.size() > kTermsKept) c.store.erase(Table::TERM, key(all[0]));  // it was just read
  return Errno::OK;
}

Errno applyLeapAhead(Context& c, uint32_t leap) {
  auto history = c.store.history();
  if (leap <= history.leap) return Errno::OK;  // a repeat
  if (leap > kLeapsMax) return Errno::OVERFLOW;
  endAllSessions(c);
  voidInvitations(c.store);
  leapChains(c.store, leap);
  auto next = c.store.next();
  next.inode = std::max(next.inode, firstAfter(leap, kInodeBits));
  next.node = std::max(next.node, firstAfter(leap, kNodeBits));
  next.view = std::max(next.view + 1, firstAfter(leap, kVersionBits));
  c.store.putMeta(MetaKey::NEXT, next);
  // Blocks of each chain go on by the leap alone (allot.cc), chains by the view's version (chain_maker).
  for (auto term : terms(c.store)) c.store.erase(Table::TERM, key(term));  // just read
  c.store.putMeta(MetaKey::HISTORY, HistoryRecord{0, 0, leap, c.nowMs()});
  c.store.erase(Table::META, key(MetaKey::LOADED));            // if it is there
  c.store.erase(Table::META, key(MetaKey::HOLDERS_COMPLETE));  // likewise
  c.store.eraseIfThere(Table::META, key(MetaKey::DATA_EPOCH));
  return Errno::OK;
}

}  // namespace meta

using meta::key;
using meta::Table;

void markLoaded(Kv& kv) {
  meta::Store store(kv);
  store.putMeta(meta::MetaKey::APPLIED, meta::AppliedRecord());
  store.put(Table::META, key(meta::MetaKey::LOADED), meta::encodeMark());
}

bool Queries::mustLeap() {
  return meta::Store(kv_).has(Table::META, key(meta::MetaKey::LOADED));
}

Moment Queries::moment() {
  meta::Store store(kv_);
  auto history = store.history();
  return {history.leap, history.term, history.name, store.applied().index};
}

bool Queries::knows(const Moment& heard) {
  meta::Store store(kv_);
  auto leap = store.history().leap;
  if (heard.name == 0) return true;
  if (heard.leap != leap)
    return heard.leap < leap;  // every number since is above what it can have seen
  KJ_IF_MAYBE(value, store.get(Table::TERM, key(heard.term))) {
    if (meta::TermRecord::decode(*value).name != heard.name) return false;
    auto next = store.from(Table::TERM, key(heard.term + 1));
    if (!next->valid()) return heard.index <= store.applied().index;
    // A leader's barrier precedes its first command, so the earlier term never had that index.
    return heard.index < meta::TermRecord::decode(next->value()).first - 1;
  }
  // Of those that are no longer kept nothing can be said.
  auto kept = store.keysAbove(Table::TERM, 0, kTermsKept);
  return kept.size() == kTermsKept && heard.term < kept[0];
}

Queries::Leap Queries::lastLeap() {
  auto history = meta::Store(kv_).history();
  return {history.leap, history.leaptMs};
}

}  // namespace dfs
