#pragma once
// Times and durations as people read and type them. All are seconds.
//
// Thread: any.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dfs {

std::string isoTime(int64_t since1970);      // "2026-01-31T12:00:00Z"; empty if no calendar has it
std::string durationText(uint64_t seconds);  // rounded: "45 s", "12 min", "3 h", "14 days"
std::optional<uint64_t> parseDuration(std::string_view text);
// "90s", "15m", "1h30m", "2d"; a number alone is seconds. Nothing if it is none of these, or more than ten years.

}  // namespace dfs
