#pragma once
// A cluster's machines and security mode as text.
//
// Thread: any; values only.

#include "common/status/security.h"

namespace dfs {

std::string securityText(const status::Security& security);  // The output of `dfs security status`.
std::string machineTable(const status::Security& security);  // The output of `dfs machine ls`.

std::string restrictionsText(const Restrictions& restrictions);
// Returns a text like "only /projects/x, read-only", or an empty one without restrictions.

}  // namespace dfs
