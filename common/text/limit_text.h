#pragma once
// The rates of load limits as people type and read them.
//
// Thread: any; pure functions.

#include "common/base/load_limit.h"

#include <optional>
#include <string_view>

namespace dfs {

// Both parsers accept a trailing "/s", and return 0 for "none". They return nothing if the text has
// none of the listed forms.
std::optional<uint64_t> parseOperationRate(std::string_view text);
inline constexpr const char* kOperationRateForms = "a whole number from 1, like 500 or 2k, or none";
std::optional<uint64_t> parseByteRate(std::string_view text);
inline constexpr const char* kByteRateForms = "a size per second from 1K, like 20M, or none";

std::string limitText(const LoadCounts& perSec);  // "500 ops/s, write 20.0 MiB/s"; may be empty

}  // namespace dfs
