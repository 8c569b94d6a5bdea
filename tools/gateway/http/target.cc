#include "tools/gateway/http/target.h"

#include "common/base/limits.h"
#include "tools/gateway/http/fields.h"
#include "tools/gateway/http/refusal.h"
#include "tools/gateway/page/escape.h"

#include <kj/encoding.h>

#include <algorithm>

namespace dfs::gateway {
namespace {

std::string hostNameOf(std::string_view authority) {
  if (authority.find('@') != authority.npos) takeUntil(authority, '@');
  return lowered(takeUntil(authority, authority.starts_with('[') ? ']' : ':'));
}

}  // namespace

std::string percentDecoded(std::string_view text) {
  auto bytes = kj::decodeBinaryUriComponent(kj::arrayPtr(text.data(), text.size()));
  if (bytes.hadErrors) refuse(400, "a % in a URL needs two hex digits; write % itself as %25");
  return {bytes.begin(), bytes.end()};
}

std::string_view withoutHost(std::string_view url) {
  if (url.starts_with('/')) return url;
  auto scheme = lowered(takeUntil(url, ':'));
  if ((scheme != "http" && scheme != "https") || !url.starts_with("//")) {
    refuse(400, "a URL must begin with /, http:// or https://");
  }
  return url.substr(std::min(url.find_first_of("/?", 2), url.size()));
}

Target parseTarget(std::string_view url) {
  if (url.find('#') != url.npos) refuse(400, "write a # in a name as %23");
  url = withoutHost(url);
  auto path = takeUntil(url, '?');
  Target target{{}, path.empty() || path.ends_with('/'), parseQuery(url)};
  if (auto hex = target.query.extract("at-hex")) target.query["at"] = hexDecoded(hex.mapped());
  while (!path.empty()) {
    auto part = takeUntil(path, '/');
    if (!part.empty()) checkName(target.names.emplace_back(percentDecoded(part)));
  }
  return target;
}

bool isOnHost(std::string_view url, std::string_view host) {
  url.remove_suffix(withoutHost(url).size());
  if (url.empty() || host.empty()) return true;
  return hostNameOf(url.substr(url.rfind('/') + 1)) == hostNameOf(host);
}

Query parseQuery(std::string_view text) {
  Query query;
  while (!text.empty()) {
    auto value = takeUntil(text, '&');
    auto key = takeUntil(value, '=');
    if (!key.empty()) query[percentDecoded(key)] = percentDecoded(value);
  }
  return query;
}

std::string queryText(const Query& query) {
  std::string text;
  for (auto& [key, value] : query) {
    text += (text.empty() ? "" : "&") + page::escapeUrl(key);
    if (!value.empty()) text += "=" + page::escapeUrl(value);
  }
  return text;
}

std::string_view queryOf(std::string_view url) {
  takeUntil(url, '?');
  return url;
}

std::vector<std::string> formValues(std::string_view form, std::string_view key) {
  std::vector<std::string> values;
  while (!form.empty()) {
    auto field = takeUntil(form, '&');
    if (takeUntil(field, '=') != key) continue;
    std::string value(field);
    std::replace(value.begin(), value.end(), '+', ' ');
    values.push_back(percentDecoded(value));
  }
  return values;
}

std::string hexDecoded(std::string_view digits) {
  auto bytes = kj::decodeHex(kj::arrayPtr(digits.data(), digits.size()));
  if (bytes.hadErrors) refuse(400, "a hex field takes a name in hexadecimal digits");
  return {bytes.begin(), bytes.end()};
}

void checkName(std::string_view name) {
  if (name.size() > kNameBytesMax) refuse(414, "a name may have 255 bytes at most");
  if (name.empty() || name == "." || name == ".." || name.find('/') != name.npos ||
      name.find('\0') != name.npos) {
    refuse(400, "a name cannot be empty, . or .., nor hold a slash or a NUL");
  }
}

std::string pathOf(const Names& names) {
  std::string path;
  for (auto& name : names) path += "/" + name;
  return path.empty() ? "/" : path;
}

std::string urlOf(const Names& names, bool directory) {
  std::string url;
  for (auto& name : names) url += "/" + page::escapeUrl(name);
  return directory || url.empty() ? url + "/" : url;
}

Names joined(Names first, const Names& second) {
  first.insert(first.end(), second.begin(), second.end());
  return first;
}

bool isWithin(const Names& path, const Names& top) {
  return path.size() >= top.size() && std::equal(top.begin(), top.end(), path.begin());
}

}  // namespace dfs::gateway
