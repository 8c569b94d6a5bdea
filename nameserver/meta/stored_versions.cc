#include "nameserver/meta/stored_versions.h"

#include "nameserver/meta/features.h"
#include "nameserver/meta/record_bytes.h"

namespace dfs::meta {
namespace {

void putDataEpoch(Store& store) {
  // The view's version never repeats, even after a restore (N6).
  auto epoch = kFromStateMachine | store.next().view;
  store.put(Table::META, key(MetaKey::DATA_EPOCH), encodeNumber(epoch));
}

void putDataVersion(Store& store, InodeId ino, uint64_t count) {
  auto leap = static_cast<uint8_t>(store.history().leap);
  store.put(Table::META, key(MetaKey::DATA_VERSION, ino.value),
            Writer().u8(leap).u64(count).done());
}

}  // namespace

uint64_t dataEpoch(Store& store) {
  return store.number(Table::META, key(MetaKey::DATA_EPOCH));
}

uint64_t storedDataVersion(Store& store, InodeId ino) {
  KJ_IF_MAYBE(value, store.get(Table::META, key(MetaKey::DATA_VERSION, ino.value))) {
    Reader record(*value);
    uint32_t leap = record.u8();
    auto count = record.endWith(record.u64());
    // After a backup was loaded, terms and log indexes begin again, so earlier counts would return.
    if (leap == store.history().leap) return count;
  }
  return 0;
}

void startDataEpoch(Store& store) {
  if (!store.supports(Feature::STORED_DATA_VERSIONS) || dataEpoch(store) != 0) return;
  if (store.has(Table::META, key(MetaKey::HOLDERS_COMPLETE))) putDataEpoch(store);
}

void renewDataEpoch(Store& store) {
  if (dataEpoch(store) != 0) putDataEpoch(store);
}

void storeDataVersion(Store& store, InodeId ino, uint64_t count) {
  if (dataEpoch(store) == 0 || store.anyInode(ino).orDefault({}).kind != Kind::FILE) return;
  putDataVersion(store, ino, count);
}

void raiseDataVersion(Store& store, InodeId ino) {
  if (dataEpoch(store) == 0) return;
  // Nobody sees the state between two commands of one entry.
  putDataVersion(store, ino, kFromStateMachine | store.applied().index);
}

}  // namespace dfs::meta
