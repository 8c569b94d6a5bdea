#include "common/text/size_parser.h"

#include "common/text/quantity.h"

namespace dfs {
namespace {

uint64_t bytesOfUnit(const std::string& unit) {  // 0: it is none
  if (unit.empty() || unit == "b") return 1;
  uint64_t binary = 1, decimal = 1;
  for (std::string prefix : {"k", "m", "g", "t", "p", "e"}) {
    binary *= 1024;
    decimal *= 1000;
    if (unit == prefix || unit == prefix + "i" || unit == prefix + "ib") return binary;
    if (unit == prefix + "b") return decimal;
  }
  return 0;
}

}  // namespace

Outcome<uint64_t> parseSize(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789";
  auto plain = withPlainSpaces(text);
  text = plain;
  auto whole = takePrefix(text, kDigits);
  auto point = takePrefix(text, ".");
  auto fraction = takePrefix(text, kDigits);
  takePrefix(text, " ");
  auto unit = bytesOfUnit(inLowerCase(text));
  if (unit == 0 || point.size() > 1 || (whole.empty() && fraction.empty())) return Errno::INVAL;
  if (unit == 1 && !point.empty()) return Errno::INVAL;

  uint64_t part = 0;  // below one unit, ten of which fit in 64 bits
  for (auto digit = fraction.rbegin(); digit != fraction.rend(); ++digit)
    part = (part + static_cast<uint64_t>(*digit - '0') * unit) / 10;
  __uint128_t bytes = 0;
  for (char digit : whole) {
    bytes = bytes * 10 + static_cast<uint64_t>(digit - '0') * unit;
    if (bytes + part > INT64_MAX) return Errno::RANGE;
  }
  return static_cast<uint64_t>(bytes) + part;
}

std::string warningIfUnitless(std::string_view quota) {
  constexpr uint64_t kPlausibleBytesMin = 1U << 20;
  auto bytes = parseSize(quota);
  if (!bytes.ok() || *bytes == 0 || *bytes >= kPlausibleBytesMin ||
      quota.find_first_not_of("0123456789 ") != quota.npos)
    return "";
  auto number = std::to_string(*bytes);
  return number + " has no unit, so the quota is " + number + " bytes; write " + number +
         "G for GiB";
}

}  // namespace dfs
