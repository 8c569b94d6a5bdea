#include "tools/gateway/s3/documents.h"

#include "common/text/name_text.h"
#include "common/text/time_text.h"
#include "fuse-client/paths/version_reader.h"
#include "tools/gateway/http/errors.h"
#include "tools/gateway/http/xml.h"

#include <algorithm>

namespace dfs::gateway::s3 {
namespace {

constexpr const char* kXmlDeclaration = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n";

[[noreturn]] void refuseDocument(const std::string& why) {
  refuse(400, "MalformedXML", why);
}

XmlElement parseDocument(std::string_view document, const std::string& root) {
  // The 10,000 parts of an upload take more memory than eight times their text.
  auto parsed = parseXml(document, 2 * kDocumentBytesMax);
  if (!parsed || parsed->name.local != root)
    refuseDocument("the body must be well-formed XML, with the root " + root);
  return std::move(*parsed);
}

Deletes::Object parseObject(const XmlElement& from) {
  Deletes::Object object;
  for (const auto& child : from.children) {
    const auto& name = child.name.local;
    if (name == "Key") {
      object.key = child.text;
    } else if (name == "ETag") {
      object.etag = child.text;
    } else if (name != "VersionId" || (child.text != "null" && !child.text.empty())) {
      object.unsupported = name;
    }
  }
  if (object.key.empty()) refuseDocument("each Object needs a Key");
  return object;
}

ChosenPart parsePart(const XmlElement& from) {
  constexpr std::string_view kChecksum = "Checksum";
  ChosenPart part;
  for (const auto& child : from.children) {
    std::string_view name = child.name.local;
    std::string text(trimmed(child.text));
    if (name == "PartNumber") {
      part.number = std::min<uint64_t>(parseNumber(text).value_or(0), kPartsMax + 1);
    } else if (name == "ETag") {
      std::erase(text, '"');
      part.etag = text;
    } else if (name.starts_with(kChecksum) && !text.empty()) {
      auto algorithm = checksumAlgorithm(name.substr(kChecksum.size()));
      if (!algorithm) refuse(501, "NotImplemented", std::string(name) + " is not supported");
      part.checksums[*algorithm] = text;
    }
  }
  if (from.name.local != "Part" || part.number == 0 || part.etag.empty())
    refuseDocument("each Part needs a PartNumber and an ETag");
  return part;
}

}  // namespace

Deletes parseDeletes(std::string_view document) {
  Deletes deletes;
  for (const auto& child : parseDocument(document, "Delete").children) {
    if (child.name.local == "Quiet") deletes.isQuiet = lowered(trimmed(child.text)) == "true";
    if (child.name.local == "Object") deletes.objects.push_back(parseObject(child));
  }
  if (deletes.objects.empty() || deletes.objects.size() > kDeletesMax)
    refuseDocument("one request deletes 1 to 1,000 objects");
  return deletes;
}

std::vector<ChosenPart> parseChosenParts(std::string_view document) {
  std::vector<ChosenPart> parts;
  for (const auto& child : parseDocument(document, "CompleteMultipartUpload").children) {
    auto part = parsePart(child);
    if (!parts.empty() && part.number <= parts.back().number)
      refuse(400, "InvalidPartOrder", "list the parts by ascending numbers");
    parts.push_back(std::move(part));
  }
  if (parts.empty()) refuseDocument("an upload needs at least one part");
  return parts;
}

void checkBucketConfiguration(std::string_view document) {
  if (document.empty()) return;
  for (const auto& child : parseDocument(document, "CreateBucketConfiguration").children) {
    if (child.name.local != "LocationConstraint")
      refuse(501, "NotImplemented", child.name.local + " is not supported");
  }
}

std::string element(std::string_view name, std::string_view text) {
  // As Amazon does, it writes references to control characters, which XML 1.0 forbids.
  std::string escaped;
  for (char c : xmlEscaped(text)) {
    if (static_cast<unsigned char>(c) >= ' ') {
      escaped += c;
    } else {
      escaped += "&#" + std::to_string(c) + ";";
    }
  }
  return enclosed(name, escaped);
}

std::string element(std::string_view name, uint64_t number) {
  return enclosed(name, std::to_string(number));
}

std::string enclosed(std::string_view name, std::string_view xml) {
  return std::string("<").append(name).append(">").append(xml).append("</").append(name).append(
      ">");
}

std::string flagElement(std::string_view name, bool value) {
  return enclosed(name, value ? "true" : "false");
}

std::string timeElement(std::string_view name, Time time) {
  // In whole seconds, like Last-Modified.
  auto text = isoTime(std::clamp<int64_t>(time.sec, 0, kEndOf9999));
  return enclosed(name, text.insert(text.size() - 1, ".000"));
}

std::string checksumElementName(Algorithm algorithm) {
  auto name = nameOf(algorithm);
  for (auto& c : name) c = static_cast<char>(toupper(c));
  return "Checksum" + name;
}

Response documentResponse(std::string_view root, std::string_view xml) {
  auto text = enclosed(root, xml);
  text.insert(root.size() + 1, " xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"");
  return {200, "application/xml", kXmlDeclaration + text};
}

Refusal asS3Error(Refusal refusal) {
  auto as = [&](unsigned status, const char* code) {
    return Refusal{status, std::move(refusal.sentence), code};
  };
  if (!refusal.code.empty()) return refusal;
  if (refusal.sentence == refusalOf(kFileChanged).sentence) return as(503, "SlowDown");
  bool isQuota = refusal.sentence.starts_with(refusalOf(Errno::QUOTA).sentence);
  switch (refusal.status) {
    case 400:
      return as(400, "InvalidRequest");
    case 401:
      return as(403, "InvalidAccessKeyId");
    case 403:
      return as(403, "AccessDenied");
    case 404:
      return as(404, "NoSuchKey");
    case 405:
      return as(409, "KeyConflict");
    case 409:
    case 423:
      return as(409, "OperationAborted");
    case 412:
      return as(412, "PreconditionFailed");
    case 413:
      return as(400, "EntityTooLarge");
    case 414:
      return as(400, "KeyTooLongError");
    case 429:
      return as(503, "SlowDown");
    case 501:
      return as(501, "NotImplemented");
    case 503:
      return as(503, "ServiceUnavailable");
    case 507:
      return as(507, isQuota ? "QuotaExceeded" : "InsufficientStorage");
    default:
      return as(500, "InternalError");
  }
}

Response errorResponse(const Refusal& refusal) {
  auto error = asS3Error(refusal);
  auto xml = element("Code", error.code) + element("Message", shown(error.sentence));
  return {error.status, "application/xml", kXmlDeclaration + enclosed("Error", xml)};
}

}  // namespace dfs::gateway::s3
