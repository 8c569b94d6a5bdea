#include "nameserver/meta/history/enforced_rules.h"

namespace dfs::meta {

bool isEnforced(Store& store, InodeId directory) {
  return store.has(Table::META, key(MetaKey::ENFORCED_RULE, directory.value));
}

void setEnforced(Store& store, InodeId directory, bool enforced) {
  auto k = key(MetaKey::ENFORCED_RULE, directory.value);
  if (!enforced) return store.eraseIfThere(Table::META, k);
  store.put(Table::META, k, encodeMark());
}

InodeId enforcerOf(Store& store, InodeId directory, EnforcerCache* cache) {
  if (!store.hasAny(Table::META, key(MetaKey::ENFORCED_RULE))) return {};
  EnforcerCache once;
  auto nearest = [&store](InodeId at, InodeId above) { return isEnforced(store, at) ? at : above; };
  auto enforcer = (cache != nullptr ? *cache : once).of(store, directory, nearest);
  return isEnforced(store, enforcer) ? enforcer : InodeId();  // a cached one may have been freed
}

InodeId enforcerAbove(Store& store, InodeId directory) {
  if (directory == kRootInode) return {};
  return enforcerOf(store, store.anyInode(directory).orDefault(Inode()).parent);
}

bool touchesEnforcedRule(Store& store, InodeId directory) {
  auto prefix = key(MetaKey::ENFORCED_RULE);
  for (auto at = store.from(Table::META, prefix); hasPrefix(*at, prefix); at->next()) {
    InodeId enforcer(keyNumber(at->key(), 1));
    bool exists = store.inode(enforcer).orDefault(Inode()).nlink != 0;
    if (exists && store.within(enforcer, directory)) return true;
  }
  return enforcerOf(store, directory) != InodeId();
}

}  // namespace dfs::meta
