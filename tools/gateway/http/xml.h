#pragma once
// Small XML documents with namespaces, as WebDAV sends them. The only user of expat.
//
// Thread: any; values only.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dfs::gateway {

struct XmlName {
  std::string space;
  std::string local;
  bool operator==(const XmlName&) const = default;
  bool isDav(std::string_view name) const { return space == "DAV:" && local == name; }
};

struct XmlElement {
  XmlName name;
  std::vector<std::pair<XmlName, std::string>> attributes = {};
  std::string text = {};  // The text before the first child.
  std::vector<XmlElement> children = {};
  std::string tail = {};  // The parent's text after this element.

  const XmlElement* davChild(std::string_view local) const;
  // Returns the first child of that name in the namespace "DAV:", or null if there is none.
};

inline constexpr size_t kXmlBytesMax = 64u << 10;

std::optional<XmlElement> parseXml(std::string_view document, size_t bytesMax = kXmlBytesMax);
// Returns nothing if the document is longer than bytesMax, is not well-formed, has a DOCTYPE, is
// nested deeper than 32, or would take more than 8 times bytesMax of memory.

std::string xmlOf(const XmlElement& element);
// The result declares its namespaces, so it can be embedded anywhere.

std::string xmlEscaped(std::string_view utf8);  // Escapes for both text and attributes.

}  // namespace dfs::gateway
