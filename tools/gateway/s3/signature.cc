#include "tools/gateway/s3/signature.h"

#include "common/crypto/secrets.h"
#include "common/text/time_text.h"
#include "tools/gateway/http/refusal.h"
#include "tools/gateway/page/escape.h"
#include "tools/gateway/s3/digest.h"

#include <algorithm>
#include <ctime>

namespace dfs::gateway::s3 {
namespace {

constexpr const char* kSigningAlgorithm = "AWS4-HMAC-SHA256";

std::string hexSha256(std::string_view bytes) {
  return page::escapeHex(sha256(bytes));
}

[[noreturn]] void refuseOlderSignature() {
  // Some clients recognize this sentence, and switch.
  refuse(400, "InvalidRequest",
         "The authorization mechanism you have provided is not supported. Please use "
         "AWS4-HMAC-SHA256.");
}

[[noreturn]] void refuseSignature() {
  refuse(403, "SignatureDoesNotMatch",
         "the signature is wrong; check the secret key, and that no proxy changes the URL or Host");
}

std::string compactTime(int64_t since1970) {
  auto text = isoTime(since1970);
  std::erase_if(text, [](char c) { return c == '-' || c == ':'; });
  return text;
}

std::optional<int64_t> parseCompactTime(const std::string& text) {
  tm parts{};
  if (strptime(text.c_str(), "%Y%m%dT%H%M%SZ", &parts) == nullptr) return {};
  auto seconds = timegm(&parts);
  return compactTime(seconds) == text ? std::optional(seconds) : std::nullopt;
}

Signature fromHeader(const Fields& fields, std::string& credential) {
  auto rest = fields["authorization"];
  if (takeUntil(rest, ' ') != kSigningAlgorithm) refuseOlderSignature();
  Signature signature;
  for (auto value : itemsOf(rest)) {
    auto name = takeUntil(value, '=');
    if (name == "Credential") credential = value;
    if (name == "SignedHeaders") signature.signedHeaders = value;
    if (name == "Signature") signature.value = value;
  }
  signature.time = fields[fields.has("x-amz-date") ? "x-amz-date" : "date"];
  if (auto date = parseHttpDate(signature.time)) signature.time = compactTime(*date);
  signature.payloadHash = fields["x-amz-content-sha256"];
  if (signature.payloadHash.empty())
    refuse(400, "InvalidRequest", "the header x-amz-content-sha256 is missing");
  return signature;
}

Signature fromQuery(const Fields& fields, Query query, std::string& credential) {
  if (query["X-Amz-Algorithm"] != kSigningAlgorithm) refuseOlderSignature();
  credential = query["X-Amz-Credential"];
  Signature signature{.time = query["X-Amz-Date"],
                      .signedHeaders = query["X-Amz-SignedHeaders"],
                      .value = query["X-Amz-Signature"],
                      .payloadHash = query["X-Amz-Content-Sha256"],
                      .lifeSec = parseNumber(query["X-Amz-Expires"])};
  if (signature.payloadHash.empty()) signature.payloadHash = fields["x-amz-content-sha256"];
  if (signature.payloadHash.empty()) signature.payloadHash = kUnsignedPayload;
  if (!signature.lifeSec || *signature.lifeSec > kPresignedLifeSecMax)
    refuse(400, "AuthorizationQueryParametersError", "X-Amz-Expires may be 604800 seconds at most");
  return signature;
}

void checkCoverage(const Fields& fields, std::string_view signedHeaders) {
  auto names = itemsOf(signedHeaders, ';');
  // Sorted and unique, so that the canonical request is no longer than the header.
  if (std::ranges::adjacent_find(names, std::greater_equal()) != names.end())
    refuse(400, "AuthorizationHeaderMalformed", "the signed headers must be sorted");
  auto require = [&](std::string_view name) {
    if (!std::ranges::binary_search(names, name))
      refuse(403, "AccessDenied", "the header " + std::string(name) + " must be signed");
  };
  require("host");
  for (const auto& [name, value] : fields) {
    if (name.starts_with("x-amz-") && name != "x-amz-content-sha256") require(name);
  }
}

std::string canonicalQuery(const Query& query) {
  std::map<std::string, std::string> encoded;
  for (const auto& [name, value] : query) encoded[page::escapeUrl(name)] = page::escapeUrl(value);
  encoded.erase("X-Amz-Signature");
  std::string text;
  for (const auto& [name, value] : encoded)
    text.append(text.empty() ? "" : "&").append(name).append("=").append(value);
  return text;
}

std::string canonicalHeaders(const Fields& fields, std::string_view signedHeaders) {
  std::string text;
  for (auto name : itemsOf(signedHeaders, ';')) {
    text.append(name).append(":");
    for (char c : fields[name]) {
      bool isSpace = c == ' ' || c == '\t';
      if (!isSpace || text.back() != ' ') text += isSpace ? ' ' : c;
    }
    text += '\n';
  }
  return text;
}

}  // namespace

Signature parseSignature(const Fields& fields, const Query& query) {
  bool isInHeader = fields.has("authorization"), isInQuery = query.contains("X-Amz-Algorithm");
  if (query.contains("AWSAccessKeyId")) refuseOlderSignature();
  if (isInHeader && isInQuery)
    refuse(400, "InvalidArgument", "sign the header or the URL, not both");
  if (!isInHeader && !isInQuery) {
    refuse(403, "AccessDenied",
           "requests must be signed; `dfs token create USER --s3` makes a key pair");
  }
  std::string credential;
  auto signature =
      isInHeader ? fromHeader(fields, credential) : fromQuery(fields, query, credential);
  auto signedAt = parseCompactTime(signature.time);
  if (!signedAt) refuse(403, "AccessDenied", "X-Amz-Date must be a time like 20260131T120000Z");
  signature.signedAt = *signedAt;
  std::string_view scope = credential;
  signature.accessKey = takeUntil(scope, '/');
  signature.scope = scope;
  auto day = takeUntil(scope, '/');
  takeUntil(scope, '/');
  if (day != signature.time.substr(0, signature.time.find('T')) || scope != "s3/aws4_request" ||
      signature.value.empty()) {
    refuse(
        400, isInHeader ? "AuthorizationHeaderMalformed" : "AuthorizationQueryParametersError",
        "a request needs a signature, and a credential like KEY/20260131/REGION/s3/aws4_request");
  }
  checkCoverage(fields, signature.signedHeaders);
  return signature;
}

void checkTime(const Signature& signature, int64_t nowSec) {
  auto ageSec = nowSec - signature.signedAt;
  if (signature.lifeSec && ageSec > static_cast<int64_t>(*signature.lifeSec))
    refuse(403, "AccessDenied", "Request has expired");
  if (ageSec < -kClockSkewSecMax || (!signature.lifeSec && ageSec > kClockSkewSecMax)) {
    refuse(403, "RequestTimeTooSkewed",
           "your clock is more than 15 minutes from the gateway's, which says " + isoTime(nowSec));
  }
}

Signer::Signer(const std::string& secret, const Signature& signature)
    : signature_(signature), key_("AWS4" + secret), previous_(signature.value) {
  for (std::string_view scope = signature.scope; !scope.empty();)
    key_ = hmacSha256(key_, takeUntil(scope, '/'));
}

std::string Signer::sign(const char* algorithm, const std::string& rest) const {
  auto text =
      std::string(algorithm) + "\n" + signature_.time + "\n" + signature_.scope + "\n" + rest;
  return page::escapeHex(hmacSha256(key_, text));
}

void Signer::verifyRequest(const std::string& method, const Address& address,
                           const Fields& fields) const {
  auto rest = canonicalQuery(address.query) + "\n" +
              canonicalHeaders(fields, signature_.signedHeaders) + "\n" + signature_.signedHeaders +
              "\n" + signature_.payloadHash;
  auto isSignedAs = [&](const std::string& path) {
    auto request = method + "\n" + path + "\n" + rest;
    return areEqualSecrets(sign(kSigningAlgorithm, hexSha256(request)), signature_.value);
  };
  // Clients differ in which bytes of the path they escape.
  if (!isSignedAs(address.path) && !isSignedAs(page::escapeUrlPath(percentDecoded(address.path))))
    refuseSignature();
}

void Signer::verifyNext(const char* algorithm, const std::string& hashes,
                        std::string_view claimed) {
  previous_ = sign(algorithm, previous_ + "\n" + hashes);
  if (!areEqualSecrets(previous_, claimed)) refuseSignature();
}

void Signer::verifyChunk(std::string_view sha256OfData, std::string_view claimed) {
  verifyNext("AWS4-HMAC-SHA256-PAYLOAD", hexSha256("") + "\n" + page::escapeHex(sha256OfData),
             claimed);
}

void Signer::verifyTrailer(std::string_view lines, std::string_view claimed) {
  verifyNext("AWS4-HMAC-SHA256-TRAILER", hexSha256(lines), claimed);
}

}  // namespace dfs::gateway::s3
