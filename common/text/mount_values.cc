#include "common/text/mount_values.h"

#include "common/base/limits.h"
#include "common/text/size_parser.h"

#include <cctype>

namespace dfs {
namespace {

constexpr uint64_t kMountMemoryMin = 16 << 20;
constexpr uint64_t kDiskCacheBytesMin = 4 << 20;

uint64_t decimalOrZero(const std::string& text, size_t digitsMax) {
  bool isNumber = !text.empty() && text.find_first_not_of("0123456789") == std::string::npos;
  return isNumber && text.size() <= digitsMax ? std::stoull(text) : 0;
}

}  // namespace

uint64_t mountSecondsOf(const std::string& text) {
  return decimalOrZero(text.substr(0, text.size() - (text.ends_with('s') ? 1 : 0)), 9);
}

uint64_t mountBytesOf(const std::string& text) {
  auto bytes = parseSize(text);
  return bytes.ok() ? *bytes : 0;
}

uint32_t mountCountOf(const std::string& text) {
  return static_cast<uint32_t>(decimalOrZero(text, 4));
}

std::string whyWrongMountValue(const std::string& option, const std::string& value) {
  auto instead = " not \"" + value + "\"";
  if (option == "timeo" && mountSecondsOf(value) == 0)
    return "timeo is a number of seconds, one or more, like timeo=30s," + instead;
  if (option == "mem" && mountBytesOf(value) < kMountMemoryMin)
    return "mem is how much memory the mount may take, 16M or more, like mem=256M," + instead;
  if (option == "cache" && !value.starts_with('/') && value != "none")
    return "cache is the absolute path of a local directory, like cache=/var/cache/dfs, or none;" +
           instead;
  if (option == "cache_size" && mountBytesOf(value) < kDiskCacheBytesMin)
    return "cache_size is how much the disk cache may take, 4M or more, like cache_size=100G," +
           instead;
  if (option == "notify" &&
      (value.empty() || ("/" + value + "/").find("/../") != std::string::npos))
    return "notify is a directory of the mount, from its root, like notify=/inbox;" + instead;
  if (option == "recover" && mountCountOf(value) == 0)
    return "recover is a number of crashes per minute, from 1 to 9999, like recover=3," + instead;
  if (option == "snapdir" && (value == "." || value == ".." || value.size() > kNameBytesMax ||
                              value.find('/') != std::string::npos))
    return "snapdir is a file name, like snapdir=.history, or none;" + instead;
  return "";
}

}  // namespace dfs
