#pragma once
// A cluster's machines and security mode as text.
//
// Thread: any; values only.

#include "common/status/security.h"

namespace dfs {

std::string securityText(const status::Security& security);  // dfs security status
std::string machineTable(const status::Security& security);  // dfs machine ls

std::string restrictionsText(const Restrictions& restrictions);
// "only /projects/x, read-only"; empty if there are none.

}  // namespace dfs
