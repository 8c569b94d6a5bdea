#pragma once
// Names the entry at which work on a tree failed first. The request fails with that entry's status:
// curl and scripts would take WebDAV's 207 for success.
//
// Thread: the loop's. Owner: the route.

#include "tools/gateway/http/errors.h"
#include "tools/gateway/http/target.h"
#include "tools/tree/recursive.h"

namespace dfs::gateway {

class FirstFailure final : public TreeObserver {
 public:
  explicit FirstFailure(const Names& top) : top_(top.empty() ? "" : pathOf(top)) {}

  void failed(const std::string& path, Errno) override {
    if (first_.empty()) first_ = path;
  }
  void refuseUnlessOk(Errno err) const {
    if (err == Errno::OK || first_.empty()) return must(err);
    auto refusal = refusalOf(err);
    refuse(refusal.status, "only a part was done; " + top_ + first_ + ": " + refusal.sentence);
  }

 private:
  std::string top_;
  std::string first_;
};

}  // namespace dfs::gateway
