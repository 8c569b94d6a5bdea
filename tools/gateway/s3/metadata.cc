#include "tools/gateway/s3/metadata.h"

#include "fuse-client/paths/text_attribute.h"

#include <algorithm>

namespace dfs::gateway::s3 {
namespace {

constexpr std::string_view kUserMetadataPrefix = "x-amz-meta-";
constexpr size_t kUserMetadataBytesMax = 2048, kMetadataBytesMax = 8192;
constexpr const char* kVersionEntry = "version";

std::string contentVersion(const Attr& attr) {
  if (attr.kind == schema::Kind::DIRECTORY) return "folder";
  return kj::str(attr.size, '-', attr.mtime.sec, '.', attr.mtime.nsec).cStr();
}

std::string withoutAwsChunked(std::string_view encodings) {
  if (lowered(encodings).find("aws-chunked") == std::string::npos) return std::string(encodings);
  std::string kept;
  for (auto one : itemsOf(encodings)) {
    if (lowered(one) != "aws-chunked") kept.append(kept.empty() ? "" : ",").append(one);
  }
  return kept;
}

}  // namespace

bool isStoredHeader(std::string_view name) {
  constexpr std::array kNames{"cache-control",    "content-disposition", "content-encoding",
                              "content-language", "content-type",        "expires"};
  return name.starts_with(kUserMetadataPrefix) || std::ranges::count(kNames, name) != 0;
}

Metadata metadataIn(const Fields& fields) {
  Metadata metadata;
  size_t bytes = 0, userBytes = 0;
  for (const auto& [name, sent] : fields) {
    if (!isStoredHeader(name)) continue;
    auto value = name == "content-encoding" ? withoutAwsChunked(sent) : sent;
    bool isOfUser = name.starts_with(kUserMetadataPrefix);
    bytes += name.size() + value.size();
    if (isOfUser) userBytes += name.size() - kUserMetadataPrefix.size() + value.size();
    if (isOfUser || !value.empty()) metadata[name] = value;
  }
  if (userBytes > kUserMetadataBytesMax || bytes > kMetadataBytesMax)
    refuse(400, "MetadataTooLarge", "user metadata may have 2 KiB, and all stored headers 8 KiB");
  return metadata;
}

Task<Metadata> metadataOf(Vfs& vfs, Attr attr) {
  Metadata metadata;
  if (!attr.xattrs) co_return metadata;
  auto text = co_await must(textAttribute(vfs, attr.ino, kMetadataAttribute));
  // Whoever may write the file can set it to anything.
  auto failure = kj::runCatchingExceptions([&]() { metadata = parseQuery(text); });
  auto version = metadata.extract(kVersionEntry);
  bool isValid = failure == nullptr && version && version.mapped() == contentVersion(attr);
  co_return isValid ? kj::mv(metadata) : Metadata();
}

Annotation annotationOf(Metadata metadata) {
  if (metadata.empty()) return {kMetadataAttribute};
  return {kMetadataAttribute, [metadata = kj::mv(metadata)](const Attr& attr) mutable {
            metadata[kVersionEntry] = contentVersion(attr);
            return queryText(metadata);
          }};
}

void addMetadata(Response& response, const Metadata& metadata) {
  auto isControl = [](unsigned char c) { return (c < ' ' && c != '\t') || c == 0x7f; };
  size_t bytes = 0;
  for (const auto& [name, value] : metadata) {
    if (!isStoredHeader(name) || !isFieldName(name) || std::ranges::any_of(value, isControl))
      continue;
    bytes += name.size() + value.size();
    // The HTTP library drops a field with an empty value.
    if (bytes <= 2 * kMetadataBytesMax) response.add(name, value.empty() ? " " : value);
  }
}

}  // namespace dfs::gateway::s3
