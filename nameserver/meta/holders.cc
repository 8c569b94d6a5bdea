#include "nameserver/meta/holders.h"

#include "common/base/limits.h"
#include "nameserver/meta/features.h"
#include "nameserver/meta/stored_versions.h"

namespace dfs {
namespace meta {
namespace {

Holder holderOf(Store& store, schema::NoteHolders::Holder::Reader r) {
  return {InodeId(r.getIno()), SessionId(r.getSession()), r.getLock(),
          r.getSuspended() && store.supports(Feature::SAFETY_RECORDS)};
}

SessionId leaseHolderIn(Store& store, InodeId ino) {
  return SessionId(store.number(Table::HOLDER, key(ino.value)));
}

void removeHolder(Store& store, const Holder& holder, uint64_t dataVersion) {
  if (holder.isSuspension) {
    auto record = key(MetaKey::SUSPENSION, holder.ino.value);
    if (store.number(Table::META, record) == holder.session.value) store.erase(Table::META, record);
  } else if (holder.lock) {
    store.erase(Table::HOLDER, key(holder.ino.value, holder.session.value));
  } else if (leaseHolderIn(store, holder.ino) == holder.session) {
    store.erase(Table::HOLDER, key(holder.ino.value));
    if (dataVersion != 0) storeDataVersion(store, holder.ino, dataVersion);
  }
}

}  // namespace

void addHolder(Store& store, const Holder& holder) {
  if (holder.isSuspension) {
    store.put(Table::META, key(MetaKey::SUSPENSION, holder.ino.value),
              encodeNumber(holder.session.value));
  } else if (holder.lock) {
    store.put(Table::HOLDER, key(holder.ino.value, holder.session.value), encodeMark());
  } else {
    store.put(Table::HOLDER, key(holder.ino.value), encodeNumber(holder.session.value));
  }
}

Errno applyNoteHolders(Store& store, schema::NoteHolders::Reader r) {
  auto added = r.getAdded(), removed = r.getRemoved();
  if (added.size() + removed.size() > kHoldersPerCommandMax) return Errno::INVAL;
  for (auto one : removed) removeHolder(store, holderOf(store, one), one.getDataVersion());
  for (auto one : added) addHolder(store, holderOf(store, one));
  if (r.getComplete()) {
    store.put(Table::META, key(MetaKey::HOLDERS_COMPLETE), encodeMark());
    startDataEpoch(store);
  }
  return Errno::OK;
}

}  // namespace meta

std::vector<Holder> Queries::holders() {
  std::vector<Holder> all;
  auto cursor = meta::Store(kv_).from(meta::Table::HOLDER, meta::key(0));
  for (; cursor->valid(); cursor->next()) {
    auto key = cursor->key();
    bool lock = key.size() > sizeof(uint64_t);
    auto session = lock ? meta::keyNumber(key, 1) : meta::decodeNumber(cursor->value());
    all.push_back({InodeId(meta::keyNumber(key, 0)), SessionId(session), lock});
  }
  return all;
}

std::vector<Holder> Queries::suspensions() {
  std::vector<Holder> all;
  auto prefix = meta::key(meta::MetaKey::SUSPENSION);
  auto cursor = meta::Store(kv_).from(meta::Table::META, prefix);
  for (; meta::hasPrefix(*cursor, prefix); cursor->next()) {
    all.push_back({.ino = InodeId(meta::keyNumber(cursor->key(), 1)),
                   .session = SessionId(meta::decodeNumber(cursor->value())),
                   .isSuspension = true});
  }
  return all;
}

bool Queries::holdersComplete() {
  return meta::Store(kv_).has(meta::Table::META, meta::key(meta::MetaKey::HOLDERS_COMPLETE));
}

SessionId Queries::leaseHolder(InodeId ino) {
  meta::Store store(kv_);
  return meta::leaseHolderIn(store, ino);
}

}  // namespace dfs
