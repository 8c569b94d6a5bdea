// ?quotas: the quotas at and below a directory.

#include "common/text/split.h"
#include "tools/gateway/routes/json.h"
#include "tools/gateway/routes/routes.h"
#include "tools/gateway/routes/usage.h"

#include <algorithm>

namespace dfs::gateway {

Task<Response> getQuotas(Call& call) {
  constexpr size_t kQuotasShown = 1000;
  bool seesAll = call.identity.admin;
  auto caller = seesAll ? call.administrator() : call.tree.caller();
  auto lookup = seesAll ? call.administeredDirectory() : call.presentDirectory();
  auto directory = co_await kj::mv(lookup);
  auto found = co_await call.tree.vfs().quotas().list(directory->ino, caller);
  std::vector<page::Quota> quotas;
  for (auto& one : must(kj::mv(found)))
    quotas.push_back({pathOf(joined(call.target.names, split(one.path, '/'))), treeUsageOf(one)});
  std::stable_sort(quotas.begin(), quotas.end(), [](auto& a, auto& b) {
    return a.usage.fullest().fraction() > b.usage.fullest().fraction();
  });
  bool more = quotas.size() > kQuotasShown;
  if (more) quotas.resize(kQuotasShown);
  if (wantsHtml(call.request))
    co_return Response(200, kHtmlType, page::quotas(call.pageContext(), quotas, more));
  co_return Response(200, kJsonType, jsonQuotas(call.target.names, quotas, more));
}

}  // namespace dfs::gateway
