#pragma once
// Converts status structures to and from JSON. Private to this folder's sources.
//
// Each structure has one function `fields(io, value)`, which lists its keys in order for both
// directions:
//
//   io("key", member)               an empty optional is written as null
//   io.optional("key", member)      ... is omitted
//   io.orEmpty("key", member)       ... is written as {}
//   io.when(flag, "key", member)    written only if the flag is set
//   io.rows(flag, "key", member)    a list; if the flag is set, each element takes a single line
//
// Thread: any.

#include "common/base/ids.h"
#include "common/status/document.h"
#include "common/text/name_text.h"

#include <nlohmann/json.hpp>

#include <concepts>
#include <map>
#include <utility>
#include <vector>

namespace dfs::status {

inline constexpr const char* kSchemaKey = "schema";

template <typename T, typename Struct>
concept Is = std::same_as<std::remove_const_t<T>, Struct>;

class JsonWriter {
  // Produces the same text as dumped(), but builds no tree, because a leader writes 60 values per
  // store on its event loop.
 public:
  enum class Layout { COMPACT, INDENTED };

  template <typename T> static std::string text(const T& document, Layout layout) {
    JsonWriter writer(layout);
    writer.write(document);
    return std::move(writer.text_);
  }

  template <typename T> void operator()(std::string_view key, const T& value) {
    beginMember(key);
    write(value);
  }
  template <typename T> void when(bool present, const char* key, const T& value) {
    if (present) (*this)(key, value);
  }
  template <typename T> void optional(const char* key, const std::optional<T>& value) {
    if (value) (*this)(key, *value);
  }
  template <typename T> void orEmpty(const char* key, const std::optional<T>& value) {
    beginMember(key);
    open('{');
    if (value) fields(*this, *value);
    close('}');
  }
  template <typename T> void rows(bool compact, const char* key, const std::vector<T>& list) {
    beginMember(key);
    writeList(list, compact ? Layout::COMPACT : layout_);
  }

 private:
  explicit JsonWriter(Layout layout) : layout_(layout) {}

  void write(bool value);
  void write(double value);
  void write(const std::string& value);
  void write(const Uuid& value);
  void write(const std::map<std::string, uint64_t>& counters);
  template <typename E> void write(const OpenEnum<E>& value) { write(value.name()); }
  template <typename T> void write(const std::vector<T>& list) { writeList(list, layout_); }
  template <typename T> void write(const std::optional<T>& value) {
    if (value) return write(*value);
    text_ += "null";
  }
  template <typename T> void write(const T& value) {
    if constexpr (std::is_integral_v<T>) {
      text_ += std::to_string(value);
    } else {
      open('{');
      fields(*this, value);
      close('}');
    }
  }
  template <typename T> void writeList(const std::vector<T>& list, Layout ofElements) {
    open('[');
    for (auto& element : list) {
      beginElement();
      auto outer = std::exchange(layout_, ofElements);
      write(element);
      layout_ = outer;
    }
    close(']');
  }

  void open(char bracket);
  void close(char bracket);
  void beginElement();
  void beginMember(std::string_view key);  // REQUIRES: `key` needs no escaping.
  void breakLine();

  std::string text_;
  Layout layout_;
  size_t depth_ = 0;
  bool empty_ = true;  // The innermost open object or array has no element yet.
};

class JsonReader {
 public:
  using Json = nlohmann::json;

  explicit JsonReader(const Json& object) : object_(object) {}

  template <typename T> void operator()(const char* key, T& value) {
    if (auto* json = find(key)) read(*json, value);
  }
  template <typename T> void when(bool, const char* key, T& value) { (*this)(key, value); }
  template <typename T> void optional(const char* key, T& value) { (*this)(key, value); }
  template <typename T> void orEmpty(const char* key, T& value) { (*this)(key, value); }
  template <typename T> void rows(bool, const char* key, T& list) { (*this)(key, list); }

  // These return false, and leave the value unchanged, for JSON of another type and for {}.
  static bool read(const Json& json, bool& value);
  static bool read(const Json& json, std::string& value);
  static bool read(const Json& json, Uuid& value);
  static bool read(const Json& json, std::map<std::string, uint64_t>& counters);
  template <typename E> static bool read(const Json& json, OpenEnum<E>& value) {
    if (json.is_string()) value = OpenEnum<E>(json.get<std::string>());
    return json.is_string();
  }
  template <typename T> static bool read(const Json& json, std::vector<T>& list) {
    if (!json.is_array()) return false;
    for (auto& element : json) read(element, list.emplace_back());
    return true;
  }
  template <typename T> static bool read(const Json& json, std::optional<T>& value) {
    T present{};
    if (!read(json, present)) return false;
    value = std::move(present);
    return true;
  }
  template <typename T> static bool read(const Json& json, T& value) {
    if constexpr (std::is_arithmetic_v<T>) {
      if (!json.is_number()) return false;
      value = json.get<T>();
    } else {
      if (!json.is_object() || json.empty()) return false;
      JsonReader reader(json);
      fields(reader, value);
    }
    return true;
  }

 private:
  const Json* find(const char* key) const;

  const Json& object_;
};

template <typename Document> std::optional<Document> tryParse(const std::string& json) {
  auto tree = parsed(json);
  if (!tree.is_object()) return std::nullopt;
  Document document;
  JsonReader::read(tree, document);
  return document;
}

}  // namespace dfs::status
