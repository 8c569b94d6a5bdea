#pragma once
// An administrator's page of file locks, as `dfs locks` shows them.
//
// Thread: any; values only.

#include "tools/gateway/page/page.h"
#include "tools/status/lock_list.h"

namespace dfs::page {

std::string fileLocks(const Context& context, const std::vector<ListedLock>& locks,
                      const UserNamer& nameOfUser, bool more);
// `more` means that the list is incomplete.

}  // namespace dfs::page
