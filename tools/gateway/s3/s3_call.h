#pragma once
// An S3 request whose signature is verified. Every operation starts from it.
//
// Thread: the loop's. Owner: the protocol, until the response's stream has ended.
// Errors: thrown as a Refusal.

#include "tools/gateway/routes/call.h"
#include "tools/gateway/s3/address.h"
#include "tools/gateway/s3/payload.h"

namespace dfs::gateway::s3 {

class SortedDirectories;

struct Bucket {
  Tree tree;  // Nothing outside the bucket can be reached through it.
  HeldInode directory;
};

struct S3Call : Call {
  // For an operation in a bucket, `tree` and `identity.subtree` are the bucket's, and `target` is
  // the key.
  Address address;
  Tree top;  // The token's directory.
  SortedDirectories& directories;
  kj::Own<Payload> payload = {};
  InodeId bucket = {};

  std::string parameter(const char* name) const;  // Empty if the parameter is absent.
  uint64_t count(const char* name, uint64_t limit) const;
  // Returns the numeric parameter `name`, capped at `limit`, which is also its default.

  bool namesFolder() const { return address.key.ends_with('/'); }
  std::string ownerXml() const;

  Task<Bucket> findBucket(std::string name);  // Refuses with NoSuchBucket.
  Task<void> enterBucket();
  Task<std::string> readDocument();
};

Validators objectValidators(const Attr& attr);
// The ETag changes with the file's version. It has the form of a multipart upload's ETag, so that
// no client takes it for an MD5.

std::string quotedEtags(std::string_view list);  // Adds the quotes that clients may leave out.
[[noreturn]] void refuseMissingKey();

}  // namespace dfs::gateway::s3
