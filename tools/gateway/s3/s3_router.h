#pragma once
// Which operation a request asks for. A parameter or x-amz-* header that is not understood is refused.
//
// Thread: any; values only. Errors: refusals.

#include "tools/gateway/s3/s3_call.h"

namespace dfs::gateway::s3 {

struct Operation {
  enum class Scope { SERVICE, BUCKET, IN_BUCKET, OBJECT };  // the last two enter the bucket

  Scope scope;
  std::string_view method;
  std::string_view selector;    // a parameter that chooses it, or empty
  std::string_view parameters;  // the others that it takes, between spaces
  Task<Response> (*run)(S3Call& call);
};

void normalizeFields(Fields& fields, Query& query);
// After the signature is verified: a presigned URL's x-amz-* parameters become headers, and entity tags get quotes.

const Operation& operationOf(const std::string& method, const Address& address,
                             const Fields& fields);

}  // namespace dfs::gateway::s3
