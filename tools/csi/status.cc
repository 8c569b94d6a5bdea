#include "tools/csi/status.h"

#include "common/async/retry.h"
#include "common/program/command_failure.h"

#include <cstring>

namespace dfs::csi {
namespace {

constexpr int kStatusCodeBase = 256;  // status codes travel as exit codes above all real ones

}  // namespace

void fail(grpc::StatusCode code, const std::string& message) {
  failCommand(kStatusCodeBase + code, message);
}

void requireArgument(bool valid, const std::string& message) {
  if (!valid) fail(grpc::INVALID_ARGUMENT, message);
}

void check(Errno err, const std::string& action) {
  if (err == Errno::OK) return;
  auto cannot = "cannot " + action + ": ";
  switch (err) {
    case Errno::IO:
      fail(grpc::UNAVAILABLE, cannot + "the cluster does not answer; see `dfs status`");
    case Errno::BUSY:
      fail(grpc::UNAVAILABLE, cannot + "a client has not returned its leases; see `dfs status`");
    case Errno::NO_ENT:
    case Errno::STALE:
    case Errno::EXIST:
      fail(grpc::ABORTED, cannot + "another client has changed it meanwhile");
    case Errno::NO_SPACE:
    case Errno::QUOTA:
      fail(grpc::RESOURCE_EXHAUSTED, cannot + strerror(toHost(err)));
    case Errno::OVERFLOW:
      fail(grpc::RESOURCE_EXHAUSTED, cannot + "there are too many snapshots");
    case Errno::PERM:
    case Errno::ACCESS:
    case Errno::RO_FS:
      fail(grpc::PERMISSION_DENIED, cannot + "the controller needs an unrestricted client key");
    default:
      fail(grpc::INTERNAL, cannot + strerror(toHost(err)));
  }
}

grpc::StatusCode statusCodeOf(const kj::Exception& failure) {
  int code = exitCodeOf(failure);
  if (code > kStatusCodeBase) return static_cast<grpc::StatusCode>(code - kStatusCodeBase);
  return mayRetry(failure) ? grpc::UNAVAILABLE : grpc::INTERNAL;
}

}  // namespace dfs::csi
