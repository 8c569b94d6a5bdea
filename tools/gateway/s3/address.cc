#include "tools/gateway/s3/address.h"

#include "common/base/limits.h"
#include "common/text/split.h"
#include "fuse-client/vfs/past.h"
#include "tools/gateway/http/fields.h"
#include "tools/gateway/http/refusal.h"
#include "tools/gateway/page/unicode.h"

#include <algorithm>

namespace dfs::gateway::s3 {

Address parseAddress(std::string_view url) {
  url = withoutHost(url);
  Address address;
  auto path = takeUntil(url, '?');
  address.path = path.empty() ? "/" : path;
  auto decoded = percentDecoded(address.path);
  auto rest = std::string_view(decoded).substr(1);
  address.bucket = takeUntil(rest, '/');
  address.key = rest;
  if (address.bucket.empty() && decoded != "/")
    refuse(400, "InvalidURI", "a URL must begin with /BUCKET");
  while (!url.empty()) {
    std::string pair(takeUntil(url, '&'));
    std::ranges::replace(pair, '+', ' ');
    std::string_view value = pair;
    auto name = percentDecoded(takeUntil(value, '='));
    if (!name.empty() && !address.query.emplace(name, percentDecoded(value)).second)
      refuse(400, "InvalidArgument", "the query has " + name + " twice");
  }
  return address;
}

std::optional<Names> pathOfKey(std::string_view key) {
  if (key.empty() || key.size() > kKeyBytesMax || key.find('\0') != std::string_view::npos)
    return {};
  Names names;
  while (!key.empty()) {
    auto& name = names.emplace_back(takeUntil(key, '/'));
    if (name.empty() || name == "." || name == ".." || name.size() > kNameBytesMax) return {};
  }
  return names;
}

Names namesOfKey(std::string_view key) {
  if (auto names = pathOfKey(key)) return std::move(*names);
  auto isLong = [](auto& name) { return name.size() > kNameBytesMax; };
  if (key.size() > kKeyBytesMax || std::ranges::any_of(split(std::string(key), '/'), isLong))
    refuse(400, "KeyTooLongError", "a key may have 1,024 bytes, and 255 between two slashes");
  refuse(400, "InvalidArgument",
         "keys are paths of files here: one cannot begin with /, nor have //, NUL, or . or .. "
         "between slashes");
}

void checkKeyToChange(std::string_view key) {
  if (std::ranges::count(namesOfKey(key), kSnapName) != 0)
    refuse(403, "AccessDenied", "keys in .snap are history, which is read-only");
}

bool mayBeBucket(std::string_view name) {
  return !name.starts_with('.') && pathOfKey(name) && page::isUtf8(name) &&
         std::ranges::none_of(name, [](unsigned char c) { return c < ' ' || c == '/'; });
}

void checkNewBucket(std::string_view name) {
  constexpr std::string_view kEnds = "abcdefghijklmnopqrstuvwxyz0123456789";
  constexpr auto kNone = std::string_view::npos;
  bool isValid = name.size() >= 3 && name.size() <= 63 && name.find("..") == kNone &&
                 name.find_first_not_of(std::string(kEnds) + ".-") == kNone &&
                 kEnds.find(name.front()) != kNone && kEnds.find(name.back()) != kNone;
  if (isValid) return;
  refuse(400, "InvalidBucketName",
         "a new bucket's name has 3 to 63 small letters, digits, dots and hyphens, and a letter or "
         "digit at each end");
}

}  // namespace dfs::gateway::s3
