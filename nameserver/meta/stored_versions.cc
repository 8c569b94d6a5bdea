#include "nameserver/meta/stored_versions.h"

#include "common/cluster/versions.h"

namespace dfs::meta {
namespace {

void putDataEpoch(Store& store) {
  // The view's version never repeats, even after a restore (N6).
  auto epoch = kFromStateMachine | store.next().view;
  store.put(Table::META, key(MetaKey::DATA_EPOCH), encodeNumber(epoch));
}

void putDataVersion(Store& store, InodeId ino, uint64_t count) {
  store.put(Table::META, key(MetaKey::DATA_VERSION, ino.value), encodeNumber(count));
}

}  // namespace

uint64_t dataEpoch(Store& store) {
  return store.number(Table::META, key(MetaKey::DATA_EPOCH));
}

uint64_t storedDataVersion(Store& store, InodeId ino) {
  return store.number(Table::META, key(MetaKey::DATA_VERSION, ino.value));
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
