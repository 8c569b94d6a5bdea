#pragma once
// How a call fails: with an exception that carries a gRPC status code.
//
// Thread: any.

#include "common/base/outcome.h"

#include <grpcpp/support/status_code_enum.h>

#include <string>

namespace dfs::csi {

[[noreturn]] void fail(grpc::StatusCode code, const std::string& message);
void requireArgument(bool valid, const std::string& message);
// Fails with INVALID_ARGUMENT unless `valid`.

void check(Errno err, const std::string& action);
// Unless `err` is OK, fails with the nearest status code and the message "cannot ACTION: REASON".
// If the action may have taken effect despite the error, the code is UNAVAILABLE or ABORTED, so
// that Kubernetes repeats the call until it knows the outcome.
template <typename T> T checked(Outcome<T> outcome, const std::string& action) {
  check(outcome.err(), action);
  return kj::mv(*outcome);
}

grpc::StatusCode statusCodeOf(const kj::Exception& failure);
// Returns the code that was passed to fail(). For other exceptions, returns UNAVAILABLE if a peer
// was lost, and INTERNAL otherwise.

}  // namespace dfs::csi
