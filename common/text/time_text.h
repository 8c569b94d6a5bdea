#pragma once
// Times and durations as people read and type them. Plain numbers are seconds.
//
// Thread: any.

#include "common/base/ids.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dfs {

std::string isoTime(int64_t since1970);       // "2026-01-31T12:00:00Z"; empty if no calendar has it
std::string durationText(uint64_t seconds);   // rounded: "45 s", "12 min", "3 h", "14 days"
std::string exactDuration(uint64_t seconds);  // in the largest unit that divides it: "90m", "7d"
std::optional<uint64_t> parseDuration(std::string_view text);
// "90s", "15m", "1h30m", "2 Days", "weekly"; a number alone is seconds. Nothing if it is none of these, or more than ten years.

std::string exactTime(
    Time time);  // as isoTime(), with the fraction if there is one: parseTime() gives it back
std::optional<Time> parseTime(std::string_view text);
// "2026-01-31", "2026-01-31T12:00", "2026-01-31 12:00:30.25": this machine's time unless "Z" or "+01:00" follows. "@1769860800": since
// 1970. Nothing if it is none of these, or not within the years 1970 to 2261.
std::optional<Time> parseTimeOrAge(std::string_view text, Time now);
// The same, or "now", or a duration with its unit: "2h" and "2h ago" are so long before now.
std::optional<Time> parseAgeInWords(std::string_view text, Time now);
// "yesterday" (24 hours ago), "2w", "3 days". Unlike the forms above, these can be names of snapshots.
inline constexpr const char* kTimeForms =
    "2026-01-31T12:00 (local time; add Z or +01:00 for another zone), @SECONDS since 1970, or an "
    "age like 2h";

}  // namespace dfs
