#pragma once
// An administrator's page of the load, as `dfs top` shows it, and of the limits on it.
//
// Thread: any; values only.

#include "common/base/limit_listing.h"
#include "tools/gateway/page/page.h"
#include "tools/status/load_text.h"

namespace dfs::page {

std::string loadAndLimits(const Context& context, const LoadView& load, const LimitListing& limits,
                          const UserNamer& nameOfUser);

}  // namespace dfs::page
