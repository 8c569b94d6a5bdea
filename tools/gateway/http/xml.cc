#include "tools/gateway/http/xml.h"

#include <expat.h>

#include <memory>

namespace dfs::gateway {
namespace {

constexpr size_t kXmlDepthMax = 32;
constexpr size_t kXmlMemoryPerByte = 8;  // each use of a short prefix costs its whole namespace
constexpr char kAfterSpace = '\n';
constexpr std::string_view kXmlSpace = "http://www.w3.org/XML/1998/namespace";

struct XmlBuilder {
  XML_Parser parser;
  size_t memoryMax;
  std::vector<XmlElement> open{1};  // the first stands for the document
  size_t memory = 0;

  static XmlBuilder& of(void* data) { return *static_cast<XmlBuilder*>(data); }
  void stop() { XML_StopParser(parser, XML_FALSE); }

  XmlName nameOf(std::string_view text) {
    memory += text.size() + sizeof(XmlElement);
    auto at = text.rfind(kAfterSpace);
    if (at == text.npos) return {"", std::string(text)};
    return {std::string(text.substr(0, at)), std::string(text.substr(at + 1))};
  }
  void begin(const char* name, const char** pairs) {
    open.push_back({nameOf(name)});
    for (; *pairs != nullptr && memory <= memoryMax; pairs += 2) {
      open.back().attributes.emplace_back(nameOf(pairs[0]), pairs[1]);
    }
    if (open.size() > kXmlDepthMax + 1 || memory > memoryMax) stop();
  }
  void end() {
    auto whole = std::move(open.back());
    open.pop_back();
    open.back().children.push_back(std::move(whole));
  }
  void text(const char* bytes, int count) {
    auto& in = open.back();
    (in.children.empty() ? in.text : in.children.back().tail).append(bytes, count);
  }
};

std::string attributeOf(const XmlName& name, const std::string& value, size_t index) {
  auto plain = name.local + "=\"" + xmlEscaped(value) + "\"";
  if (name.space.empty()) return " " + plain;
  if (name.space == kXmlSpace) return " xml:" + plain;
  auto prefix = "a" + std::to_string(index);
  return " xmlns:" + prefix + "=\"" + xmlEscaped(name.space) + "\" " + prefix + ":" + plain;
}

}  // namespace

const XmlElement* XmlElement::davChild(std::string_view local) const {
  for (auto& child : children) {
    if (child.name.isDav(local)) return &child;
  }
  return nullptr;
}

std::optional<XmlElement> parseXml(std::string_view document, size_t bytesMax) {
  if (document.size() > bytesMax) return {};
  XML_Parser parser = XML_ParserCreateNS(nullptr, kAfterSpace);
  std::unique_ptr<XML_ParserStruct, decltype(&XML_ParserFree)> owner(parser, &XML_ParserFree);
  XmlBuilder builder{parser, kXmlMemoryPerByte * bytesMax};
  XML_SetUserData(parser, &builder);
  XML_SetElementHandler(
      parser,
      [](void* to, const char* name, const char** pairs) { XmlBuilder::of(to).begin(name, pairs); },
      [](void* to, const char*) { XmlBuilder::of(to).end(); });
  XML_SetCharacterDataHandler(parser, [](void* to, const char* bytes, int count) {
    XmlBuilder::of(to).text(bytes, count);
  });
  XML_SetStartDoctypeDeclHandler(parser, [](void* to, auto...) { XmlBuilder::of(to).stop(); });
  auto status = XML_Parse(parser, document.data(), static_cast<int>(document.size()), XML_TRUE);
  if (status != XML_STATUS_OK) return {};
  return std::move(builder.open.front().children.front());
}

std::string xmlOf(const XmlElement& element) {
  bool reserved = element.name.space == kXmlSpace;  // which must not be declared
  auto tag = (reserved ? "xml:" : "") + element.name.local;
  auto xml = "<" + tag + (reserved ? "" : " xmlns=\"" + xmlEscaped(element.name.space) + "\"");
  size_t index = 0;
  for (auto& [name, value] : element.attributes) xml += attributeOf(name, value, index++);
  if (element.text.empty() && element.children.empty()) return xml + "/>";
  xml += ">" + xmlEscaped(element.text);
  for (auto& child : element.children) xml += xmlOf(child) + xmlEscaped(child.tail);
  return xml + "</" + tag + ">";
}

std::string xmlEscaped(std::string_view utf8) {
  constexpr std::string_view kSpecial = "<>&\"\r\n\t";
  std::string text;
  for (char c : utf8) {
    if (kSpecial.find(c) == kSpecial.npos) {
      text += c;
    } else {
      text += "&#" + std::to_string(c) + ";";
    }
  }
  return text;
}

}  // namespace dfs::gateway
