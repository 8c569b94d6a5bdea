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

std::string isoTime(int64_t since1970);
// Returns a text like "2026-01-31T12:00:00Z", or an empty string if the time is out of range.

std::string durationText(uint64_t seconds);   // Rounds: "45 s", "12 min", "3 h", "14 days".
std::string exactDuration(uint64_t seconds);  // Uses the largest exact unit: "90m", "7d".
std::optional<uint64_t> parseDuration(std::string_view text);
// Accepts "90s", "15m", "1h30m", "2 Days" or "weekly". A bare number is seconds. Returns nothing
// for any other form, or for more than ten years.

std::string exactTime(Time time);
// Works like isoTime(), but adds any fraction of a second, so that parseTime() returns the same
// time.

std::optional<Time> parseTime(std::string_view text);
// Accepts "2026-01-31", "2026-01-31T12:00" or "2026-01-31 12:00:30.25", in local time unless "Z" or
// "+01:00" follows, and "@1769860800" in seconds since 1970. Returns nothing for any other form, or
// for a time outside the years 1970 to 2261.

std::optional<Time> parseTimeOrAge(std::string_view text, Time now);
// Accepts the forms of parseTime(), "now", or a duration with its unit. Both "2h" and "2h ago" mean
// two hours before `now`.

std::optional<Time> parseAgeInWords(std::string_view text, Time now);
// Accepts "yesterday" (24 hours ago), "2w" or "3 days". Unlike the forms above, these can also be
// names of snapshots.

inline constexpr const char* kTimeForms =
    "2026-01-31T12:00 (local time; add Z or +01:00 for another zone), @SECONDS since 1970, or an "
    "age like 2h";

}  // namespace dfs
