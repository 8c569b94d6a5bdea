#pragma once
// Which retention rules an administrator enforces (P9). PERSISTED from format 14 on: see README.md.
//
// Thread: the loop's. Functions of the store alone.
// Invariant: a directory that is marked as enforced has a rule.

#include "nameserver/meta/ancestors.h"

namespace dfs::meta {

bool isEnforced(Store& store, InodeId directory);  // Considers only the directory's own rule.
void setEnforced(Store& store, InodeId directory, bool enforced);

using EnforcerCache = Inherited<InodeId>;
// It is valid until a directory moves or a rule is marked as enforced.

InodeId enforcerOf(Store& store, InodeId directory, EnforcerCache* cache = nullptr);
// Returns the nearest directory at or above `directory` with an enforced rule, or 0 if there is
// none.

InodeId enforcerAbove(Store& store, InodeId directory);
// Like enforcerOf(), but excludes the directory itself.

bool touchesEnforcedRule(Store& store, InodeId directory);
// Returns whether an enforced rule applies to any part of the directory's tree.

inline bool keepsMore(const KeepRecord& rule, const KeepRecord& limit) {
  return rule.days > limit.days || (rule.days != 0 && rule.minAgeSec < limit.minAgeSec);
}

}  // namespace dfs::meta
