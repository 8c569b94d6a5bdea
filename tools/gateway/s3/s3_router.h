#pragma once
// Finds the operation that a request asks for. A parameter or x-amz-* header that is not understood
// is refused.
//
// Thread: any; values only. Errors: thrown as a Refusal.

#include "tools/gateway/s3/s3_call.h"

namespace dfs::gateway::s3 {

struct Operation {
  enum class Scope { SERVICE, BUCKET, IN_BUCKET, OBJECT };
  // For IN_BUCKET and OBJECT, the call enters the bucket before the operation runs.

  Scope scope;
  std::string_view method;
  std::string_view selector;    // The query parameter that selects the operation, or empty.
  std::string_view parameters;  // The other parameters that it takes, separated by spaces.
  Task<Response> (*run)(S3Call& call);
};

void normalizeFields(Fields& fields, Query& query);
// Turns a presigned URL's x-amz-* parameters into headers, and gives entity tags their quotes. Call
// it after the signature is verified.

const Operation& operationOf(const std::string& method, const Address& address,
                             const Fields& fields);

}  // namespace dfs::gateway::s3
