#pragma once
// The members at which work on a tree has failed, and the two ways to answer with them.
//
// Thread: the loop's. Owner: the route. It records the first thousand, and the last.

#include "fuse-client/paths/recursive.h"
#include "tools/gateway/http/message.h"
#include "tools/gateway/http/target.h"

namespace dfs::gateway {

class TreeFailures : public TreeObserver {
 public:
  explicit TreeFailures(const Names& top) : TreeFailures(top, top) {}
  TreeFailures(Names source, Names target) : source_(kj::mv(source)), target_(kj::mv(target)) {}
  // Of a copy: a member that cannot be read is named in the source, any other in the target.

  void failed(const std::string& path, Errno err) override;

  // result: that of the work.
  void refuseUnlessOk(Errno result) const;  // names the first member
  std::optional<Response> multistatus(Errno result) const;
  // 207 (RFC 4918, 9.6.1 and 9.8.8); nothing if all went well. Refuses if the top itself has failed,
  // a quota was exceeded, or the cluster is unreachable.

 private:
  struct Member {
    Names names;
    Errno err;
  };

  bool exceededQuota() const { return members_.back().err == Errno::QUOTA; }  // that ends the work

  const Names source_, target_;
  std::vector<Member> members_;
};

}  // namespace dfs::gateway
