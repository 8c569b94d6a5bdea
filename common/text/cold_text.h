#pragma once
// Formats cold rules and their statistics for people.
//
// Thread: any.

#include "common/base/cold_rule.h"

namespace dfs {

std::string coldRuleText(ColdRule rule);  // "4+2 after 30d", "hdd at once", "off"
std::string coldCountsText(const ColdCounts& counts);
// Returns a text like "3.0 GiB cold, 1.5 GiB saved, 8.0 MiB waiting".

}  // namespace dfs
