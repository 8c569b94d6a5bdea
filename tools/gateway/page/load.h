#pragma once
// An administrator's page of the load, as `dfs top` shows it, and of the limits on it.
//
// Thread: any; values only.

#include "common/base/load_limit.h"
#include "tools/gateway/page/page.h"
#include "tools/status/load_text.h"

namespace dfs::page {

struct LimitsView {
  struct Entry {
    LoadLimit limit;
    bool hasClients = true;
  };
  struct OlderClient {
    std::string machine, what;
  };

  std::vector<Entry> entries;
  std::vector<OlderClient> olderClients;  // that obey no limit
};

std::string loadAndLimits(const Context& context, const LoadView& load, const LimitsView& limits,
                          const UserNamer& nameOfUser);

}  // namespace dfs::page
