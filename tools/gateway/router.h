#pragma once
// Which route answers a request, and what all answers have in common.
//
// Thread: the loop's. Errors: refusals.

#include "tools/gateway/cluster_watch.h"
#include "tools/gateway/routes/call.h"

namespace dfs::gateway {

bool asksForStatus(const std::vector<std::string>& names);  // the page or its JSON

Task<Response> route(Call& call, ClusterWatch& cluster);

Response capabilities();  // the answer to OPTIONS
Response refusalResponse(const Request& request, const page::Context& context,
                         const Refusal& refusal);
// As a page, as JSON or as a line of text, whichever is accepted.
void addCommonFields(const Request& request, Response& response);

}  // namespace dfs::gateway
