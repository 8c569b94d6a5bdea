#include "tools/gateway/http/fields.h"

#include <kj/encoding.h>

#include <algorithm>
#include <charconv>
#include <ctime>

namespace dfs::gateway {
namespace {

constexpr const char* kDateForm = "%a, %d %b %Y %H:%M:%S GMT";

}  // namespace

void Fields::add(std::string_view name, std::string_view value) {
  auto [field, isNew] = values_.try_emplace(lowered(name));
  if (!isNew) field->second += ',';
  field->second += trimmed(value);
}

std::string_view Fields::operator[](std::string_view name) const {
  auto found = values_.find(name);
  return found == values_.end() ? std::string_view() : found->second;
}

std::string lowered(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) {
    if (c >= 'A' && c <= 'Z') c += 'a' - 'A';
  }
  return lower;
}

std::string_view trimmed(std::string_view text) {
  auto first = text.find_first_not_of(" \t\r");
  if (first == text.npos) return {};
  return text.substr(first, text.find_last_not_of(" \t\r") - first + 1);
}

std::string_view takeUntil(std::string_view& text, char end) {
  auto head = text.substr(0, text.find(end));
  text.remove_prefix(std::min(head.size() + 1, text.size()));
  return head;
}

std::vector<std::string_view> itemsOf(std::string_view list, char between) {
  std::vector<std::string_view> items;
  bool quoted = false;
  for (size_t from = 0, at = 0; at <= list.size(); ++at) {
    if (at < list.size() && list[at] == '"') quoted = !quoted;
    if (at < list.size() && (quoted || list[at] != between)) continue;
    auto item = trimmed(list.substr(from, at - from));
    if (!item.empty()) items.push_back(item);
    from = at + 1;
  }
  return items;
}

std::string mainValueOf(std::string_view value) {
  return lowered(trimmed(takeUntil(value, ';')));
}

std::optional<std::string> parameterOf(std::string_view value, std::string_view name) {
  takeUntil(value, ';');
  for (auto item : itemsOf(value, ';')) {
    if (lowered(trimmed(takeUntil(item, '='))) != name) continue;
    item = trimmed(item);
    bool quoted = item.size() >= 2 && item.front() == '"' && item.back() == '"';
    return std::string(quoted ? item.substr(1, item.size() - 2) : item);
  }
  return {};
}

std::optional<uint64_t> parseNumber(std::string_view text) {
  uint64_t number = 0;
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size() || number > INT64_MAX) return {};
  return number;
}

std::optional<std::string> parseBase64(std::string_view text) {
  auto bytes = kj::decodeBase64(kj::arrayPtr(text.data(), text.size()));
  if (bytes.hadErrors) return {};
  return std::string(bytes.begin(), bytes.end());
}

std::optional<int64_t> parseHttpDate(std::string_view text) {
  std::string date(text);
  for (const char* form : {kDateForm, "%A, %d-%b-%y %H:%M:%S GMT", "%a %b %e %H:%M:%S %Y"}) {
    tm parts{};
    const char* end = strptime(date.c_str(), form, &parts);
    if (end != nullptr && *end == 0) return timegm(&parts);
  }
  return {};
}

std::string httpDate(int64_t since1970) {
  time_t moment = std::clamp<int64_t>(since1970, 0, kEndOf9999);
  tm parts{};
  char text[32];
  return {text, strftime(text, sizeof text, kDateForm, gmtime_r(&moment, &parts))};
}

bool isFieldName(std::string_view text) {
  constexpr std::string_view kSeparators = "\"(),/:;<=>?@[\\]{}";
  return !text.empty() && std::all_of(text.begin(), text.end(), [&](unsigned char c) {
    return c > ' ' && c < 0x7f && kSeparators.find(c) == kSeparators.npos;
  });
}

}  // namespace dfs::gateway
