#include "common/text/time_text.h"

#include "common/text/quantity.h"

#include <charconv>
#include <ctime>
#include <utility>

namespace dfs {
namespace {

constexpr uint64_t kMinute = 60, kHour = 60 * kMinute, kDay = 24 * kHour, kLongest = 3660 * kDay;
constexpr int64_t kLastSecond = 9'214'646'399;  // of 2261: its nanoseconds still fit 63 bits

class Scanner {
 public:
  explicit Scanner(std::string_view text) : left_(text) {}

  bool take(std::string_view anyOf) {
    bool there = !left_.empty() && anyOf.find(left_[0]) != std::string_view::npos;
    if (there) left_.remove_prefix(1);
    return there;
  }
  void demand(std::string_view anyOf) { good_ &= take(anyOf); }
  bool atDigit() const { return !left_.empty() && left_[0] >= '0' && left_[0] <= '9'; }
  int number(int digits, int max) {
    int value = 0;
    for (; digits > 0 && atDigit(); --digits, left_.remove_prefix(1))
      value = value * 10 + (left_[0] - '0');
    good_ &= digits == 0 && value <= max;
    return value;
  }
  uint32_t fraction() {  // nanoseconds
    if (!take(".,")) return 0;
    uint32_t ns = 0, unit = 100'000'000;
    do ns += static_cast<uint32_t>(number(1, 9)) * std::exchange(unit, unit / 10);
    while (atDigit());
    return ns;
  }
  bool whole() const { return good_ && left_.empty(); }

 private:
  std::string_view left_;
  bool good_ = true;
};

Time scanSeconds(Scanner& in) {
  Time time;
  do time.sec = time.sec * 10 + in.number(1, 9);
  while (in.atDigit() && time.sec <= kLastSecond);
  time.nsec = in.fraction();
  return time;
}

std::optional<int> scanZone(Scanner& in) {
  // Seconds east of Greenwich. stat(1) puts a space before the sign, and the query of a URL one in place of "+".
  bool space = in.take(" ");
  if (in.take("Zz")) return 0;
  bool west = in.take("-");
  if (!west && !in.take("+") && !space) return std::nullopt;
  int minutes = in.number(2, 23) * 60;
  if (in.take(":") || in.atDigit()) minutes += in.number(2, 59);
  return (west ? -minutes : minutes) * 60;
}

std::optional<Time> scanCalendar(Scanner& in) {
  struct tm parts {};
  Time time;
  parts.tm_isdst = -1;
  parts.tm_year = in.number(4, 9999) - 1900;
  in.demand("-");
  int month = parts.tm_mon = in.number(2, 12) - 1;
  in.demand("-");
  parts.tm_mday = in.number(2, 31);
  if (in.take("Tt _")) {
    parts.tm_hour = in.number(2, 23);
    in.demand(":");
    parts.tm_min = in.number(2, 59);
    if (in.take(":")) {
      parts.tm_sec = in.number(2, 59);
      time.nsec = in.fraction();
    }
  }
  auto zone = scanZone(in);
  time.sec = zone ? timegm(&parts) - *zone : mktime(&parts);
  if (parts.tm_mon != month) return std::nullopt;  // it has no such day
  return time;
}

uint64_t secondsOfUnit(std::string_view given) {  // 0: it is none
  if (given == "M") return 0;                     // it may mean months
  auto unit = inLowerCase(given);
  if (unit.size() > 2 && unit.back() == 's') unit.pop_back();
  if (unit == "s" || unit == "sec" || unit == "second") return 1;
  if (unit == "m" || unit == "min" || unit == "minute") return kMinute;
  if (unit == "h" || unit == "hr" || unit == "hour") return kHour;
  if (unit == "d" || unit == "day") return kDay;
  return unit == "w" || unit == "week" ? 7 * kDay : 0;
}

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

std::string exactDuration(uint64_t seconds) {
  for (auto [unit, name] : {std::pair{kDay, "d"}, {kHour, "h"}, {kMinute, "m"}}) {
    if (seconds % unit == 0) return std::to_string(seconds / unit) + name;
  }
  return std::to_string(seconds) + "s";
}

std::optional<uint64_t> parseDuration(std::string_view text) {
  auto plain = withPlainSpaces(text), word = inLowerCase(plain);
  if (word == "hourly" || word == "daily" || word == "weekly") plain = "1" + word.substr(0, 1);
  constexpr std::string_view kDigits = "0123456789";
  if (plain.find_first_not_of(kDigits) == std::string::npos) plain += 's';
  uint64_t sum = 0;
  for (text = plain; !text.empty(); takePrefix(text, " ")) {
    auto digits = takePrefix(text, kDigits);
    takePrefix(text, " ");
    auto unit = text.substr(0, text.find_first_of(" 0123456789"));
    text.remove_prefix(unit.size());
    uint32_t count = 0;
    auto read = std::from_chars(digits.data(), digits.data() + digits.size(), count);
    sum += count * secondsOfUnit(unit);
    if (read.ec != std::errc() || secondsOfUnit(unit) == 0 || sum > kLongest) return std::nullopt;
  }
  return sum;
}

std::string exactTime(Time time) {
  auto text = isoTime(time.sec);
  if (text.empty() || time.nsec == 0) return text;
  auto digits = std::to_string(1'000'000'000 + time.nsec);
  return text.insert(text.size() - 1, "." + digits.substr(1, digits.find_last_not_of('0')));
}

std::optional<Time> parseTime(std::string_view text) {
  Scanner in(text);
  auto time = in.take("@") ? scanSeconds(in) : scanCalendar(in);
  if (!time || !in.whole() || time->sec < 0 || time->sec > kLastSecond) return std::nullopt;
  return time;
}

std::optional<Time> parseAgeInWords(std::string_view text, Time now) {
  if (text == "yesterday") text = "1d";
  if (text.find_first_of("0123456789") != 0) return std::nullopt;
  return parseTimeOrAge(std::string(text) + " ago", now);
}

std::optional<Time> parseTimeOrAge(std::string_view text, Time now) {
  if (text == "now") return now;
  if (auto time = parseTime(text)) return time;
  if (text.ends_with(" ago")) {
    text.remove_suffix(4);
  } else if (text.find_first_not_of("0123456789smhd") != std::string_view::npos) {
    return std::nullopt;  // "daily" and "1week" are names of snapshots
  }
  auto age = parseDuration(text);
  if (!age || text.find_first_not_of("0123456789 ") == std::string_view::npos) return std::nullopt;
  return Time{now.sec - static_cast<int64_t>(*age), now.nsec};
}

}  // namespace dfs
