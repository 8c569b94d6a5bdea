#pragma once
// Collects the entries (WebDAV's members) at which work on a tree has failed, and reports them as
// an error or as a multistatus response.
//
// Thread: the loop's. Owner: the route. It records the first thousand failures, and the last.

#include "fuse-client/paths/recursive.h"
#include "tools/gateway/http/message.h"
#include "tools/gateway/http/target.h"

namespace dfs::gateway {

class TreeFailures : public TreeObserver {
 public:
  explicit TreeFailures(const Names& top) : TreeFailures(top, top) {}
  TreeFailures(Names source, Names target) : source_(kj::mv(source)), target_(kj::mv(target)) {}
  // For a copy. A member that cannot be read is reported by its source path, and any other by its
  // target path.

  void failed(const std::string& path, Errno err) override;

  // In these two, `result` is the result of the whole work:
  void refuseUnlessOk(Errno result) const;
  // The error names the first failed member, or the one that exceeded a quota.

  std::optional<Response> multistatus(Errno result) const;
  // Returns a 207 response (RFC 4918, 9.6.1 and 9.8.8), or nothing if all went well. Refuses if the
  // top itself has failed, a quota was exceeded, or the cluster is unreachable.

 private:
  struct Member {
    Names names;
    Errno err;
  };

  bool exceededQuota() const { return members_.back().err == Errno::QUOTA; }
  // An exceeded quota ends the work, so it is the last failure.

  const Names source_, target_;
  std::vector<Member> members_;
};

}  // namespace dfs::gateway
