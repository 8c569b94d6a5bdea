#include "common/status/codec.h"

#include <algorithm>

namespace dfs::status {

void JsonWriter::write(bool value) {
  text_ += value ? "true" : "false";
}

void JsonWriter::write(double value) {
  text_ += nlohmann::json(value).dump();
}

void JsonWriter::write(const std::string& value) {
  auto isPlain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
  if (std::ranges::all_of(value, isPlain)) {
    text_.append(1, '"').append(value).append(1, '"');
  } else {
    text_ += dumped(nlohmann::json(value));
  }
}

void JsonWriter::write(const Uuid& value) {
  write(std::string(toString(value).cStr()));
}

void JsonWriter::write(const std::map<std::string, uint64_t>& counters) {
  open('{');
  for (auto& [key, count] : counters) (*this)(key, count);
  close('}');
}

void JsonWriter::open(char bracket) {
  text_ += bracket;
  ++depth_;
  empty_ = true;
}

void JsonWriter::close(char bracket) {
  --depth_;
  if (!std::exchange(empty_, false)) breakLine();
  text_ += bracket;
}

void JsonWriter::beginElement() {
  if (!std::exchange(empty_, false)) text_ += ',';
  breakLine();
}

void JsonWriter::beginMember(std::string_view key) {
  beginElement();
  text_ += '"';
  text_ += key;
  text_ += layout_ == Layout::INDENTED ? "\": " : "\":";
}

void JsonWriter::breakLine() {
  if (layout_ == Layout::INDENTED) text_.append(1, '\n').append(2 * depth_, ' ');
}

const nlohmann::json* JsonReader::find(const char* key) const {
  auto found = object_.find(key);
  return found == object_.end() ? nullptr : &*found;
}

bool JsonReader::read(const Json& json, bool& value) {
  if (json.is_boolean()) value = json.get<bool>();
  return json.is_boolean();
}

bool JsonReader::read(const Json& json, std::string& value) {
  if (json.is_string()) value = json.get<std::string>();
  return json.is_string();
}

bool JsonReader::read(const Json& json, Uuid& value) {
  std::string text;
  read(json, text);
  auto uuid = parseUuid(text.c_str());
  value = uuid.orDefault(value);
  return uuid != nullptr;
}

bool JsonReader::read(const Json& json, std::map<std::string, uint64_t>& counters) {
  if (!json.is_object()) return false;
  for (auto& [key, count] : json.items()) read(count, counters[key]);
  return !json.empty();
}

}  // namespace dfs::status
