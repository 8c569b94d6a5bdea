#pragma once
// An S3 request whose signature is verified: what every operation begins with.
//
// Thread: the loop's. Owner: the protocol, until the response's stream has ended. Errors: refusals.

#include "tools/gateway/routes/call.h"
#include "tools/gateway/s3/address.h"
#include "tools/gateway/s3/payload.h"

namespace dfs::gateway::s3 {

class SortedDirectories;

struct Bucket {
  Tree tree;  // nothing outside it can be reached
  HeldInode directory;
};

struct S3Call : Call {
  // For an operation in a bucket, `tree` and `identity.subtree` are the bucket's, and `target` is the key.
  Address address;
  Tree top;  // the token's directory
  SortedDirectories& directories;
  kj::Own<Payload> payload = {};
  InodeId bucket = {};

  std::string parameter(const char* name) const;  // empty if it is absent
  uint64_t count(const char* name,
                 uint64_t limit) const;  // a parameter; `limit` at most, and by default
  bool namesFolder() const { return address.key.ends_with('/'); }
  std::string ownerXml() const;

  Task<Bucket> findBucket(std::string name);  // NoSuchBucket
  Task<void> enterBucket();
  Task<std::string> readDocument();
};

Validators objectValidators(const Attr& attr);
// The ETag changes with the file's version, and has the form of a multipart upload's: no client takes it for an MD5.
std::string quotedEtags(std::string_view list);  // clients may leave the quotes out
[[noreturn]] void refuseMissingKey();

}  // namespace dfs::gateway::s3
