#include "tools/gateway/http/form.h"

#include "common/text/size_parser.h"
#include "common/text/time_text.h"
#include "tools/gateway/http/fields.h"
#include "tools/gateway/http/refusal.h"
#include "tools/gateway/page/page.h"

#include <algorithm>

namespace dfs::gateway {

Form::Form(std::string_view encoded, std::string_view knownFields) {
  std::string spaced(encoded);
  std::replace(spaced.begin(), spaced.end(), '+', ' ');
  values_ = parseQuery(spaced);
  values_.erase(page::kPageTokenField);  // checked with the login
  auto known = itemsOf(knownFields);
  for (auto& [field, value] : values_) {
    if (std::ranges::count(known, field) == 0)
      refuse(400, "send a URL-encoded form with no other fields than " + std::string(knownFields));
    if (value.find('\0') != value.npos) refuse(400, field + " contains a NUL");
  }
}

std::string Form::exact(const char* field) const {
  return values_.contains(field) ? values_.at(field) : "";
}

std::string Form::text(const char* field) const {
  return std::string(trimmed(exact(field)));
}

std::optional<bool> Form::flag(const char* field) const {
  auto word = text(field);
  if (word.empty()) return {};
  if (word != "yes" && word != "no") refuseValue(field, "yes or no");
  return word == "yes";
}

std::optional<uint64_t> Form::seconds(const char* field) const {
  auto word = text(field);
  if (word.empty()) return {};
  auto duration = parseDuration(word);
  if (duration.value_or(0) == 0 || parseNumber(word)) refuseValue(field, "a time like 12h or 90d");
  return duration;
}

std::optional<uint64_t> Form::bytes(const char* field) const {
  auto word = lowered(text(field));
  if (word.empty()) return {};
  if (word == "none") return 0;
  auto size = parseSize(word);
  if (!size.ok() || *size == 0) refuseValue(field, "a size like 500M or 10G, or none");
  return *size;
}

std::optional<uint64_t> Form::count(const char* field) const {
  auto word = lowered(text(field));
  if (word.empty()) return {};
  if (word == "none") return 0;
  bool hasUnit = word.find_first_of("kmg") == word.size() - 1;
  auto number = parseSize(hasUnit ? word + "b" : word);
  if (!number.ok() || *number == 0 || !(hasUnit || parseNumber(word)))
    refuseValue(field, "a number above 0, or none");
  return *number;
}

void Form::refuseValue(const char* field, const char* expected) const {
  refuse(400, "\"" + text(field) + "\" is not valid as \"" + field + "\"; give " + expected);
}

}  // namespace dfs::gateway
