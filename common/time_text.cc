#include "common/time_text.h"

#include <charconv>
#include <ctime>

namespace dfs {
namespace {

constexpr uint64_t kMinute = 60, kHour = 60 * kMinute, kDay = 24 * kHour, kLongest = 3660 * kDay;

}  // namespace

std::string isoTime(int64_t since1970) {
  time_t sec = since1970;
  struct tm parts {};
  char text[40] = "";
  if (gmtime_r(&sec, &parts) != nullptr) strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &parts);
  return text;
}

std::string durationText(uint64_t seconds) {
  auto in = [seconds](uint64_t unit, const char* name) {
    return std::to_string((seconds + unit / 2) / unit) + name;
  };
  if (seconds >= 2 * kDay) return in(kDay, " days");
  if (seconds >= 2 * kHour) return in(kHour, " h");
  return seconds >= 2 * kMinute ? in(kMinute, " min") : in(1, " s");
}

std::optional<uint64_t> parseDuration(std::string_view text) {
  uint64_t sum = 0;
  const char* at = text.data();
  const char* end = at + text.size();
  do {
    uint32_t count = 0;
    auto [behind, err] = std::from_chars(at, end, count);
    bool bare = behind == end;
    if (err != std::errc() || (bare && at != text.data())) return std::nullopt;
    auto unit = std::string_view("smhd").find(bare ? 's' : *behind);
    if (unit == std::string_view::npos) return std::nullopt;
    constexpr uint64_t kUnits[] = {1, kMinute, kHour, kDay};
    sum += count * kUnits[unit];
    if (sum > kLongest) return std::nullopt;
    at = bare ? end : behind + 1;
  } while (at != end);
  return sum;
}

}  // namespace dfs
