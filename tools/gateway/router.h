#pragma once
// Chooses the route that answers a request, and adds what all responses have in common.
//
// Thread: the loop's. Errors: thrown as a Refusal.

#include "tools/gateway/cluster_watch.h"
#include "tools/gateway/routes/call.h"

namespace dfs::gateway {

bool asksForStatus(const std::vector<std::string>& names);
// Returns true if the path names the status page or its JSON.

Task<Response> route(Call& call, ClusterWatch& cluster);

Response capabilities();  // Returns the response to OPTIONS.
Response refusalResponse(const Request& request, const page::Context& context,
                         const Refusal& refusal);
// Renders the error as a page, as JSON or as a line of text, whichever the client accepts.

void addCommonFields(const Request& request, Response& response);

}  // namespace dfs::gateway
