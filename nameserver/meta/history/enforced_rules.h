#pragma once
// Which retention rules an administrator enforces (P9). PERSISTED from format 14 on: see README.md.
//
// Thread: the loop's. Functions of the store alone.
// Invariant: a directory that is marked as enforced has a rule.

#include "nameserver/meta/ancestors.h"

namespace dfs::meta {

bool isEnforced(Store& store, InodeId directory);  // its own rule
void setEnforced(Store& store, InodeId directory, bool enforced);

using EnforcerCache = Inherited<InodeId>;  // valid until a directory moves or a mark is set
InodeId enforcerOf(Store& store, InodeId directory, EnforcerCache* cache = nullptr);
// The nearest directory at or above it with an enforced rule; 0: none.
InodeId enforcerAbove(Store& store, InodeId directory);  // not the directory itself

bool touchesEnforcedRule(Store& store, InodeId directory);  // one applies to some of its tree

inline bool keepsMore(const KeepRecord& rule, const KeepRecord& limit) {
  return rule.days > limit.days || (rule.days != 0 && rule.minAgeSec < limit.minAgeSec);
}

}  // namespace dfs::meta
