#include "common/text/limit_text.h"

#include "common/text/quantity.h"
#include "common/text/size_parser.h"
#include "common/text/size_text.h"

namespace dfs {
namespace {

constexpr uint64_t kByteRateMin = 1000;  // a lower one has probably lost its unit

std::string withoutPerSecond(std::string_view given) {
  auto text = inLowerCase(withPlainSpaces(given));
  if (text.ends_with("/s")) text.resize(text.size() - 2);
  return text;
}

std::optional<uint64_t> parseRateFrom(uint64_t lowest, const std::string& text) {
  auto rate = parseSize(text);
  if (!rate.ok() || *rate < lowest || *rate > kLimitRateMax) return std::nullopt;
  return *rate;
}

}  // namespace

std::optional<uint64_t> parseOperationRate(std::string_view given) {
  auto text = withoutPerSecond(given);
  if (text == "none") return 0;
  if (text.ends_with('k') || text.ends_with('m')) return parseRateFrom(1, text + "b");  // decimal
  if (text.find_first_not_of("0123456789") != std::string::npos) return std::nullopt;
  return parseRateFrom(1, text);
}

std::optional<uint64_t> parseByteRate(std::string_view given) {
  auto text = withoutPerSecond(given);
  if (text == "none") return 0;
  return parseRateFrom(kByteRateMin, text);
}

std::string limitText(const LoadCounts& perSec) {
  std::string text;
  if (perSec.operations != 0) text += ", " + std::to_string(perSec.operations) + " ops/s";
  if (perSec.bytesRead != 0)
    text += ", read " + sizeText(static_cast<double>(perSec.bytesRead)) + "/s";
  if (perSec.bytesWritten != 0)
    text += ", write " + sizeText(static_cast<double>(perSec.bytesWritten)) + "/s";
  return text.erase(0, 2);
}

}  // namespace dfs
