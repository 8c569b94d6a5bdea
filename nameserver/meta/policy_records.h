#pragma once
// The storage policies of directories, and whether the cluster uses classes (J2, J4).
// PERSISTED: see README.md.
//
// Thread: the loop's. Functions of the store alone; results are copies.

#include "common/base/storage_policy.h"
#include "nameserver/meta/store.h"

namespace dfs::meta {

inline bool usesClasses(Store& store) {
  return store.has(Table::META, key(MetaKey::USES_CLASSES));
}

std::vector<StoragePolicy> policiesInUse(Store& store);
// Each value once, in ascending order. A command that changes the result moves the view.

}  // namespace dfs::meta
